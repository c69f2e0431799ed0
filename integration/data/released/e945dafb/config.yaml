identity:
  name: node0
  organisation: Alpha
genesis: ../genesis.yaml
key: node.key
data_dir: data
api_listen: 127.0.0.1:3401
api_origins: ['https://trading.alpha.example']
administrators: own
peers_listen: 127.0.0.1:3402
health_listen: 127.0.0.1:3403
health_public: true
sign_in:
  address: 127.0.0.1:3404
  url: https://localhost:3404
  certificate: tls.crt
  key: tls.key
  provider:
    issuer: https://id.alpha.example
    client: ledger
    secret_file: node.key
    audience: api://ledger
    access_token_issuer: https://tokens.alpha.example
    users: {a-subject: admin-alpha}
  mail:
    server: smtps://mail.alpha.example:465
    from: Ledger <ledger@alpha.example>
    user: ledger
    password_file: wrapping.key
    ca: tls.crt
tls:
  certificate: tls.crt
  key: tls.key
  renew_command: ./renew.sh
skip_slow_validators: false
log_level: info
log_format: json
core_dumps: true
prune_after_seconds: never
endorse: [record-type/trade, contract/settlement]
indexes: [ISIN, seller.name]
private:
  readers: [auditor, admin]
  log_reads: true
  archive_to: tls.crt
  wrapping_key: wrapping.key
  former_wrapping_key: former.key
limits:
  sessions: 256
  requests: 1024
  subscribers: 256
  mempool:
    transactions: 100000
    bytes: 268435456
  private:
    organisation_bytes: 68719476736
    attachment_bytes: 268435456
