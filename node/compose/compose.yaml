# Four organisations, each with its node in a container that has its own keys alone, beside the network's genesis.
# How to lay them out is in ../docs/operate/containers.md.

x-node: &node
  image: minidlt
  # Whoever owns the files: nobody else may read the keys.
  user: "${OWNER:-1000}"
  restart: on-failure:10

services:
  node0:
    <<: *node
    command: start /minidlt/node0
    ports: ["127.0.0.1:3401:3401"]
    volumes: ["./network/genesis.yaml:/minidlt/genesis.yaml:ro", "./network/node0:/minidlt/node0"]
  node1:
    <<: *node
    command: start /minidlt/node1
    ports: ["127.0.0.1:3411:3411"]
    volumes: ["./network/genesis.yaml:/minidlt/genesis.yaml:ro", "./network/node1:/minidlt/node1"]
  node2:
    <<: *node
    command: start /minidlt/node2
    ports: ["127.0.0.1:3421:3421"]
    volumes: ["./network/genesis.yaml:/minidlt/genesis.yaml:ro", "./network/node2:/minidlt/node2"]
  node3:
    <<: *node
    command: start /minidlt/node3
    ports: ["127.0.0.1:3431:3431"]
    volumes: ["./network/genesis.yaml:/minidlt/genesis.yaml:ro", "./network/node3:/minidlt/node3"]
