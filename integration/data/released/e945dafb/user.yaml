identity:
  name: admin-alpha
  organisation: Alpha
nodes:
- https://127.0.0.1:3401
genesis: ../../genesis.yaml
ca: ../../ca.crt
key: user.key
tls:
  certificate: tls.crt
  key: tls.key
