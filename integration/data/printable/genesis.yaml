# Block 0, the same on every node: its content's hash is the network's id.
network: clearing
created: 1798775300414
rules: 5
consensus: bft
timeouts:
  propose_ms: 1000
  vote_ms: 500
  delta_ms: 250
synchronise: quorum
organisations:
- name: Centre
  ca: |
    -----BEGIN CERTIFICATE-----
    MIIBqTCCAU+gAwIBAgIUAaLPXODYtqoesH6hXoiI2EAD1RQwCgYIKoZIzj0EAwIw
    MTEPMA0GA1UECgwGQ2VudHJlMR4wHAYDVQQDDBVjZXJ0aWZpY2F0ZSBhdXRob3Jp
    dHkwHhcNMjcwMTAxMDI0ODIwWhcNMzYxMjI5MDI0ODIwWjAxMQ8wDQYDVQQKDAZD
    ZW50cmUxHjAcBgNVBAMMFWNlcnRpZmljYXRlIGF1dGhvcml0eTBZMBMGByqGSM49
    AgEGCCqGSM49AwEHA0IABMmRLRphJ5GIyLFtJ9t6qruFiIhr821F95MXgML0+85h
    K4N76smbhdptvYdIBXaOzoqaRxb8le4cigvYQ0EMw3ejRTBDMBIGA1UdEwEB/wQI
    MAYBAf8CAQEwDgYDVR0PAQH/BAQDAgEGMB0GA1UdDgQWBBSevF8ylPd/SvCIdPtv
    TlqEDhPfFTAKBggqhkjOPQQDAgNIADBFAiEA5yXTEjBXgQi4lRlVz2oUNBAolBwV
    IK3wD4f+2Kvp5GgCIEKmIca5chd1y2tywsG85006ZN1kuuNheeNNiuNOmQk0
    -----END CERTIFICATE-----
- name: Alder
  ca: |
    -----BEGIN CERTIFICATE-----
    MIIBpzCCAU2gAwIBAgIUAaLPXODcB8gnWGV3IcSXlBtQ1/EwCgYIKoZIzj0EAwIw
    MDEOMAwGA1UECgwFQWxkZXIxHjAcBgNVBAMMFWNlcnRpZmljYXRlIGF1dGhvcml0
    eTAeFw0yNzAxMDEwMjQ4MjBaFw0zNjEyMjkwMjQ4MjBaMDAxDjAMBgNVBAoMBUFs
    ZGVyMR4wHAYDVQQDDBVjZXJ0aWZpY2F0ZSBhdXRob3JpdHkwWTATBgcqhkjOPQIB
    BggqhkjOPQMBBwNCAAQr9W3qhk2fZw1y6pFAeYUDMd9Bxk67m1WMkhDL6g8Q9SR/
    SoV3Bq1AEsoJFPfwqF3IqcviLrIYigxc0ZzbXRvro0UwQzASBgNVHRMBAf8ECDAG
    AQH/AgEBMA4GA1UdDwEB/wQEAwIBBjAdBgNVHQ4EFgQUJsmirI7u/GEKtXahOKLW
    xIBDdz8wCgYIKoZIzj0EAwIDSAAwRQIhAJPA6bF/6GacesMNJKKz8+qziZqBi552
    0jWYZNOJOePWAiAXdfogcNGXPW+gH9Arqzx21ajgD6FX5LZYse+u5/QzXA==
    -----END CERTIFICATE-----
- name: Birch
  ca: |
    -----BEGIN CERTIFICATE-----
    MIIBpzCCAU2gAwIBAgIUAaLPXODeoGk3sT8eLLtxATQGoX4wCgYIKoZIzj0EAwIw
    MDEOMAwGA1UECgwFQmlyY2gxHjAcBgNVBAMMFWNlcnRpZmljYXRlIGF1dGhvcml0
    eTAeFw0yNzAxMDEwMjQ4MjBaFw0zNjEyMjkwMjQ4MjBaMDAxDjAMBgNVBAoMBUJp
    cmNoMR4wHAYDVQQDDBVjZXJ0aWZpY2F0ZSBhdXRob3JpdHkwWTATBgcqhkjOPQIB
    BggqhkjOPQMBBwNCAARNyJMH1C28VPob2fgsdFVB/rbi8/Jt8UdLVFEl7naUeMpA
    NvhuHuv+nHnq0o59iFt6HfQXblb1LMOZlJ9H9NXto0UwQzASBgNVHRMBAf8ECDAG
    AQH/AgEBMA4GA1UdDwEB/wQEAwIBBjAdBgNVHQ4EFgQU7masz1A4e0g7Cw/tA7BG
    R4z5R4AwCgYIKoZIzj0EAwIDSAAwRQIhALVT+nryfWGzDUcItkfiBQM0E8zKinZi
    N3J+DHPbzBI9AiBO2337bhHQZhQTlbE2GWKjYCSu3uS2GC0X0Po/R27w0g==
    -----END CERTIFICATE-----
- name: Cedar
  ca: |
    -----BEGIN CERTIFICATE-----
    MIIBqDCCAU2gAwIBAgIUAaLPXODg5Y0cvLqB4G1x4VPu9PswCgYIKoZIzj0EAwIw
    MDEOMAwGA1UECgwFQ2VkYXIxHjAcBgNVBAMMFWNlcnRpZmljYXRlIGF1dGhvcml0
    eTAeFw0yNzAxMDEwMjQ4MjBaFw0zNjEyMjkwMjQ4MjBaMDAxDjAMBgNVBAoMBUNl
    ZGFyMR4wHAYDVQQDDBVjZXJ0aWZpY2F0ZSBhdXRob3JpdHkwWTATBgcqhkjOPQIB
    BggqhkjOPQMBBwNCAAR8bcxeI6E9PPN9AGSisrc/laS76eJ3iX6er1wjIk4TviXe
    JC7nsfqmHBaPpMQnPjqbtFLXziGE8OTP+emjBAJno0UwQzASBgNVHRMBAf8ECDAG
    AQH/AgEBMA4GA1UdDwEB/wQEAwIBBjAdBgNVHQ4EFgQUBWpuTMatOmaj4gaUeihz
    AhYInkowCgYIKoZIzj0EAwIDSQAwRgIhALn9oXi80ZRP4y6LRR26S45tYEJkfPLp
    ymi1oBNzH6BcAiEAoh/4CExopRLt97r/DBe9uL0Ss6TywE6Gtvef2tONZI0=
    -----END CERTIFICATE-----
nodes:
- name: node0
  organisation: Centre
  public_key: 023ad45f6847df22ea5afce08d4b1b3a063641e265ee9a7c031960fb1eb0df7beb
  roles:
  - peer
  - orderer
  address: 127.0.0.1:34102
- name: node1
  organisation: Alder
  public_key: 02f1cb31638d137612d3ba56c023d4b2ad96cc995a01fd9ea8a55430b467444e60
  roles:
  - peer
  - orderer
  address: 127.0.0.1:34112
- name: node2
  organisation: Birch
  public_key: 034ff1e25cdeabaea51d513ee07e01ea329528561bbd2389ace3449452580aa264
  roles:
  - peer
  - orderer
  address: 127.0.0.1:34122
- name: node3
  organisation: Cedar
  public_key: 0219d10f5cf9828ccafb1702af3615dafa943419ff0d4e73972b47053e9a1bc5ac
  roles:
  - peer
  - orderer
  address: 127.0.0.1:34132
users:
- name: centre
  organisation: Centre
  public_key: 02c38093e1dd818a457d0da715f6016c4a703528ed5539a3ddc40235dd93de9167
  roles:
  - admin
  - contractinvoker
  - userinvoker
  - nodeinvoker
  - policyinvoker
  - submitter
  gateways:
  - name: node0
    organisation: Centre
- name: alder
  organisation: Alder
  public_key: 03d221835e3dce0f4185644c157c2e4e7ebcda25c8a755c43a2e1e94aabd62c73d
  roles:
  - admin
  - contractinvoker
  - userinvoker
  - nodeinvoker
  - policyinvoker
  - submitter
  gateways:
  - name: node1
    organisation: Alder
- name: birch
  organisation: Birch
  public_key: 039b7d9f100b2863ae2fa5d84f7bbaf1c1ab037fc20014a342158e4d85d0205a06
  roles:
  - admin
  - contractinvoker
  - userinvoker
  - nodeinvoker
  - policyinvoker
  - submitter
  gateways:
  - name: node2
    organisation: Birch
- name: cedar
  organisation: Cedar
  public_key: 03619b1f8a9d76abcc882cba23a9ec3efd00c49099644275a2957606f196b0cfea
  roles:
  - admin
  - contractinvoker
  - userinvoker
  - nodeinvoker
  - policyinvoker
  - submitter
  gateways:
  - name: node3
    organisation: Cedar
policies:
  orderers:
    majority: admin
  organisations:
    majority: admin
  policies:
    majority: admin
record_types:
  charge:
    schema:
      additionalProperties: false
      properties:
        amount:
          format: decimal
          title: Amount
          type: string
          x-unit: EUR
        creditor:
          minLength: 1
          title: Creditor
          type: string
        day:
          format: date
          title: Value date
          type: string
        debtor:
          minLength: 1
          title: Debtor
          type: string
        due:
          format: date
          title: Due
          type: string
        number:
          title: Number
          type: string
        status:
          enum:
          - billed
          - approved
          - settled
          title: Status
          type: string
        text:
          title: Text
          type: string
      required:
      - number
      - creditor
      - debtor
      - amount
      - day
      - status
      title: Charge
      type: object
      x-order:
      - number
      - creditor
      - debtor
      - amount
      - day
      - due
      - text
      - status
    policy:
      organisation_in: /creditor
      role: submitter
    keyed:
      key:
      - number
      fixed:
      - creditor
      - debtor
      states:
        field: status
        first:
        - billed
        steps:
        - from: billed
          to: approved
          policy:
            organisation_in: /debtor
            role: submitter
        - from: approved
          to: settled
          policy:
            organisation: Centre
            role: submitter
        posted:
        - settled
      private:
        holders:
        - Centre
        - /creditor
        - /debtor
      moves:
      - book: clearing
        asset: EUR
        from: /debtor
        to: /creditor
        amount: /amount
        signed: true
        date: /day
    checks:
    - rule: self.creditor != self.debtor
      message: A company cannot charge itself.
    - rule: oldSelf.status != 'settled'
      message: A settled charge stays as it is; correct it with a credit note.
      always: true
    - rule: self.due == (addMonths(self.day, 1)) // computed
      message: A computed field must equal its formula.
      field: due
  notice:
    schema:
      additionalProperties: false
      properties:
        amount:
          format: decimal
          title: Amount
          type: string
          x-unit: EUR
        company:
          minLength: 1
          title: Company
          type: string
        day:
          format: date
          title: Value date
          type: string
        kind:
          enum:
          - limit
          - freeze
          - levy
          title: Kind
          type: string
        number:
          title: Number
          type: string
        reason:
          title: Reason
          type: string
      required:
      - number
      - kind
      - company
      title: Notice
      type: object
      x-order:
      - number
      - kind
      - company
      - amount
      - day
      - reason
    policy:
      organisation: Centre
      role: submitter
    keyed:
      key:
      - number
      fixed:
      - kind
      - company
      private:
        holders:
        - Centre
        - /company
      moves:
      - book: clearing
        asset: EUR
        from: /company
        to: Centre
        amount: /amount
        when: self.kind == 'levy'
        date: /day
        forced: true
      - book: clearing
        asset: EUR
        to: /company
        amount: /amount
        when: self.kind == 'limit'
        control: limit
      - book: clearing
        to: /company
        amount: '1'
        when: self.kind == 'freeze'
        control: freeze
books:
  clearing:
    decimals: 2
    spend: submitter
    keeper: Centre
    revision: 0
    authority:
      organisation: Centre
      role: admin
    dated: true
