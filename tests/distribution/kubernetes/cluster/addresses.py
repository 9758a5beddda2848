"""The address plan. Everything is inside one private network namespace, so every address and port is free."""

DOMAIN = "cluster.local"
API_SERVER = ("127.0.0.1", 6443)

# Services, load balancers and nodes. The namespace itself answers on all of these addresses.
LOCAL_RANGE = "10.96.0.0/14"
SERVICE_RANGE = "10.96.0.0/16"
API_SERVICE = "10.96.0.1"
LOAD_BALANCER_RANGE = "10.97.0.0/16"
NODE_INTERNAL_PREFIX = "10.98.0."
NODE_EXTERNAL_PREFIX = "10.98.1."
NAME_SERVER = "10.99.0.10"

POD_RANGE = "10.244.0.0/16"
POD_NETWORK = "pods"
