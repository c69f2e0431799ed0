# node/docs/operate/kubernetes.md explains the installation.

# Built from node/Containerfile.
image: ""
imagePullSecrets: []

# The text of the network's genesis file: --set-file genesis=network/genesis.yaml
genesis: ""

node:
  # The Secret with the files of the node's directory.
  secret: ""
  storage: 50Gi
  storageClass: ""
  # This keeps a second pod from using the volume. Not every driver has it.
  accessMode: ReadWriteOncePod
  resources:
    requests: {cpu: "1", memory: 1Gi}

# Other members reach port 3402 here, and users port 3401. TLS must end at the node.
service:
  type: ClusterIP
  annotations: {}

archive:
  # The Secret with the files of a user's directory, and archive.crt and archive.key. Without it, there is no archive.
  secret: ""
  # Twice the node's, because the daily check restores the archive there.
  storage: 100Gi
  # Choose one that does not fail together with the node's.
  storageClass: ""
  resources:
    requests: {cpu: 100m, memory: 256Mi}
