#!/usr/bin/env bash
# Starts a one-node Kubernetes with a kubelet, containerd, a CNI bridge, kube-proxy and CoreDNS, and then runs a command.
#
#   sandbox.sh WORK node.sh WORK COMMAND…      the directory WORK/image becomes ottla/ottla:first and ottla/ottla:next
set -euo pipefail
[ "$PPID" = 1 ] && [ ! -w /proc/sys/vm/overcommit_memory ] || { echo "node.sh: run it with sandbox.sh" >&2; exit 2; }
work=$(realpath "$1") address=10.200.0.1
shift
cd "$work"
mkdir -p logs cni pause
export KUBECONFIG=$work/kubeconfig KUBECACHEDIR=$work/cache
daemon() { "$@" > "logs/$1.log" 2>&1 & }
retry() { for _ in $(seq 200); do "$@" > /dev/null 2>&1 && return; sleep 1; done; "$@"; }

# The kubelet wants to set these for the whole machine. It reads private copies instead, and protectKernelDefaults forbids writes.
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1; do
  copy=$(mktemp -p /run)
  echo "${setting#*=}" > "$copy"
  mount -o bind,ro "$copy" "/proc/sys/${setting%=*}"
done

key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)
{
  openssl req -x509 "${key[@]}" -keyout ca.key -out ca.crt -subj /CN=ca -addext keyUsage=critical,keyCertSign
  openssl req -x509 "${key[@]}" -keyout tls.key -out tls.crt -subj /O=system:masters/CN=admin -CA ca.crt -CAkey ca.key \
    -addext basicConstraints=CA:FALSE -addext "subjectAltName=IP:$address,IP:10.96.0.1,DNS:kubernetes.default.svc"
} 2> /dev/null
cat > kubeconfig <<END
{apiVersion: v1, kind: Config, current-context: c, contexts: [{name: c, context: {cluster: c, user: c}}],
 clusters: [{name: c, cluster: {server: "https://$address:6443", certificate-authority: $work/ca.crt}}],
 users: [{name: c, user: {client-certificate: $work/tls.crt, client-key: $work/tls.key}}]}
END
sed -i '1i ---' kubeconfig
cat > containerd.toml <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:1"
restrict_oom_score_adj = true
disable_apparmor = true
cni = {bin_dir = "$CNI_PATH", conf_dir = "$work/cni"}
END
cat > cni/10.conflist <<END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "cni0", "isDefaultGateway": true, "hairpinMode": true,
 "ipam": {"type": "host-local", "subnet": "10.244.0.0/24"}}]}
END
cat > kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {x509: {clientCAFile: $work/ca.crt}}
clusterDNS: [$address]
clusterDomain: cluster.local
protectKernelDefaults: true
failSwapOn: false
failCgroupV1: false
oomScoreAdj: 0
maxOpenFiles: $(ulimit -Hn)
imageGCHighThresholdPercent: 100
evictionHard: {nodefs.available: 100Mi}
volumePluginDir: $work/plugins
END
# As in kubeadm's Corefile, without forwarding.
cat > Corefile <<END
.:53 {
  bind $address
  kubernetes cluster.local in-addr.arpa {
    kubeconfig $KUBECONFIG
    ttl 30
  }
  cache 30
}
END

daemon containerd --config containerd.toml
daemon etcd --data-dir etcd --unsafe-no-fsync
daemon kube-apiserver --etcd-servers=http://127.0.0.1:2379 --advertise-address=$address --service-cluster-ip-range=10.96.0.0/16 \
  --tls-cert-file=tls.crt --tls-private-key-file=tls.key --client-ca-file=ca.crt --authorization-mode=RBAC \
  --kubelet-client-certificate=tls.crt --kubelet-client-key=tls.key --service-account-key-file=tls.crt \
  --service-account-signing-key-file=tls.key --service-account-issuer=https://kubernetes.default.svc \
  --feature-gates=SizeBasedListCostEstimate=false

# import_image DIRECTORY TAGS CONFIG makes an image of one layer. The last two are JSON.
import_image() {
  tar cf layer.tar -C "$1" .
  printf '{"architecture":"amd64","os":"linux","config":%s,"rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}' \
    "$3" "$(sha256sum layer.tar | cut -c 1-64)" > config.json
  printf '[{"Config":"config.json","RepoTags":%s,"Layers":["layer.tar"]}]' "$2" > manifest.json
  tar cf image.tar --remove-files manifest.json config.json layer.tar
  ctr -n k8s.io images import image.tar > /dev/null
  rm image.tar
}
echo 'int pause(void); int main(void) { for (;;) pause(); }' | gcc -static -x c -o pause/pause -
retry ctr version
import_image pause '["localhost/pause:1"]' '{"Entrypoint":["/pause"]}'
import_image image '["ottla/ottla:first","ottla/ottla:next"]' '{"Env":["PATH=/usr/local/bin"]}'

retry kubectl get --raw /readyz
common=(--kubeconfig="$KUBECONFIG" --leader-elect=false --secure-port=0)
daemon kube-controller-manager "${common[@]}" --root-ca-file=ca.crt --service-account-private-key-file=tls.key --flex-volume-plugin-dir=plugins
daemon kube-scheduler "${common[@]}"
daemon kubelet --config kubelet.yaml --kubeconfig "$KUBECONFIG" --node-ip $address --node-labels topology.kubernetes.io/zone=a
daemon kube-proxy --kubeconfig "$KUBECONFIG" --cluster-cidr 10.244.0.0/24 --oom-score-adj 0 --conntrack-max-per-core 0
daemon coredns -conf Corefile

# Local volumes, owned by root, to which the kubelet applies fsGroup. Each is used once.
{
  echo '---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer,
 metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}}'
  for n in $(seq 8); do
    mkdir -p "volumes/$n/lost+found"
    echo "---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: v$n}, spec: {storageClassName: local, capacity: {storage: 20Gi},
 accessModes: [ReadWriteOnce], local: {path: $work/volumes/$n},
 nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}]}}}}"
  done
} | kubectl create -f - > /dev/null
kubectl label namespace default pod-security.kubernetes.io/enforce=restricted > /dev/null
retry kubectl wait --for=condition=Ready node/node-1
"$@"
