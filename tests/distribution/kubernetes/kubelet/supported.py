"""The pod fields that the stand-in implements. Any other field fails the run, so that nothing in the chart is silently ignored."""

from typing import Any

from tests.distribution.kubernetes.support import Json

# A dict lists the allowed fields of an object, or of each object in a list. A tuple lists the allowed values.
ANY = None


def _fields(names: str, **nested: Any) -> Json:
    return dict.fromkeys(names.split(), ANY) | nested


_SECURITY = _fields("runAsUser runAsGroup runAsNonRoot", seccompProfile={"type": ("RuntimeDefault",)})
_EXEC = _fields("command")
_HTTP_GET = _fields("path port", scheme=("HTTP",))
_PROBE = _fields("initialDelaySeconds periodSeconds timeoutSeconds successThreshold failureThreshold", exec=_EXEC, httpGet=_HTTP_GET)
_KEY = _fields("name key optional")
_CONTAINER = _fields(
    "name image command args workingDir terminationMessagePath terminationMessagePolicy",
    imagePullPolicy=("IfNotPresent", "Never"),
    ports=_fields("name containerPort", protocol=("TCP",)),
    env=_fields("name value", valueFrom=_fields("fieldRef", secretKeyRef=_KEY, configMapKeyRef=_KEY)),
    envFrom=_fields("secretRef configMapRef"),
    resources=_fields("requests", limits=_fields("cpu memory")),
    volumeMounts=_fields("name mountPath readOnly"),
    securityContext=_SECURITY | _fields("readOnlyRootFilesystem", allowPrivilegeEscalation=(False,), capabilities=_fields("drop")),
    startupProbe=_PROBE,
    readinessProbe=_PROBE,
    livenessProbe=_PROBE,
    lifecycle={"preStop": {"exec": _EXEC, "httpGet": _HTTP_GET}},
)
_ITEMS = _fields("key path mode")
_VOLUME = _fields(
    "name",
    persistentVolumeClaim=_fields("claimName"),
    emptyDir={},
    configMap=_fields("name defaultMode optional", items=_ITEMS),
    secret=_fields("secretName defaultMode optional", items=_ITEMS),
    projected=_fields(
        "defaultMode",
        sources={
            "configMap": _fields("name optional", items=_ITEMS),
            "secret": _fields("name optional", items=_ITEMS),
            "downwardAPI": {"items": _fields("path fieldRef")},
            "serviceAccountToken": _fields("path expirationSeconds"),
        },
    ),
)
# The real control plane implements these.
_CONTROL_PLANE = """affinity automountServiceAccountToken nodeName nodeSelector preemptionPolicy priority priorityClassName schedulerName
    serviceAccount serviceAccountName tolerations topologySpreadConstraints"""
_POD = _fields(
    f"{_CONTROL_PLANE} hostname subdomain restartPolicy terminationGracePeriodSeconds",
    enableServiceLinks=(False,),
    dnsPolicy=("ClusterFirst",),
    securityContext=_SECURITY | _fields("fsGroup fsGroupChangePolicy supplementalGroups"),
    initContainers=_CONTAINER,
    containers=_CONTAINER,
    volumes=_VOLUME,
)


def check(pod: Json) -> None:
    name = pod["metadata"]["name"]
    if len(pod["spec"]["containers"]) != 1:
        raise NotImplementedError(f"{name}: the kubelet stand-in runs one container per pod")
    _check(pod["spec"], _POD, f"{name}: spec")


def _check(value: Any, allowed: Any, path: str) -> None:
    if allowed is ANY:
        return
    if isinstance(value, list):
        for index, item in enumerate(value):
            _check(item, allowed, f"{path}[{index}]")
    elif isinstance(allowed, tuple):
        if value not in allowed:
            raise NotImplementedError(f"{path}: the kubelet stand-in does not implement the value {value!r}")
    else:
        for field, item in value.items():
            if field not in allowed:
                raise NotImplementedError(f"{path}.{field}: the kubelet stand-in does not implement this field")
            _check(item, allowed[field], f"{path}.{field}")
