# Block 0, the same on every node: its content's hash is the network's id.
network: clearing
created: 1799069214623
rules: 6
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
    MIIBqDCCAU+gAwIBAgIUAaLg4aZAcyi0z6lARBNhuNr8L/gwCgYIKoZIzj0EAwIw
    MTEPMA0GA1UECgwGQ2VudHJlMR4wHAYDVQQDDBVjZXJ0aWZpY2F0ZSBhdXRob3Jp
    dHkwHhcNMjcwMTA0MTIyNjU0WhcNMzcwMTAxMTIyNjU0WjAxMQ8wDQYDVQQKDAZD
    ZW50cmUxHjAcBgNVBAMMFWNlcnRpZmljYXRlIGF1dGhvcml0eTBZMBMGByqGSM49
    AgEGCCqGSM49AwEHA0IABFqP2+j/4ldV4gsQkHkykkOEe1uZ1t8yKLQVdoRtWO/d
    qyOS7fgnUH+rKP1EiO2V0xsMKKOFfhuDt4h6LGPRJJqjRTBDMBIGA1UdEwEB/wQI
    MAYBAf8CAQEwDgYDVR0PAQH/BAQDAgEGMB0GA1UdDgQWBBTRtbNsNYBBorfNsCt2
    I4gaPjRQFjAKBggqhkjOPQQDAgNHADBEAiBWFN4UrveEKoEyu2I2WfiZotFrrB52
    MPCUNmm3MAmMsAIgfouyRCbxxVy7chqP0IPTY7LBouAzri4tnFkSy6Gf/g0=
    -----END CERTIFICATE-----
- name: Alder
  ca: |
    -----BEGIN CERTIFICATE-----
    MIIBpzCCAU2gAwIBAgIUAaLg4aeB0dReOiiuJEQPfW9oDtcwCgYIKoZIzj0EAwIw
    MDEOMAwGA1UECgwFQWxkZXIxHjAcBgNVBAMMFWNlcnRpZmljYXRlIGF1dGhvcml0
    eTAeFw0yNzAxMDQxMjI2NTRaFw0zNzAxMDExMjI2NTRaMDAxDjAMBgNVBAoMBUFs
    ZGVyMR4wHAYDVQQDDBVjZXJ0aWZpY2F0ZSBhdXRob3JpdHkwWTATBgcqhkjOPQIB
    BggqhkjOPQMBBwNCAAQcNN+gPcMKBVXE8ZwKP/erKwGFaA3/rbuj4acveAHOqy8B
    5UzOcgmhWPvUrdE1kqjqi2r5HXSPahkEJKNYU2lOo0UwQzASBgNVHRMBAf8ECDAG
    AQH/AgEBMA4GA1UdDwEB/wQEAwIBBjAdBgNVHQ4EFgQUqSUYKS6JvH/aUW3g+F2/
    HZd5JegwCgYIKoZIzj0EAwIDSAAwRQIhAIlmuYvEYD/hHm8uqV54G6XOAimv+6k1
    IAtUaXMme9D2AiBzkwVZlLNbTexvBUDi1qry3Y0ymfGDRgbnbQL1DZVBcA==
    -----END CERTIFICATE-----
- name: Birch
  ca: |
    -----BEGIN CERTIFICATE-----
    MIIBpzCCAU2gAwIBAgIUAaLg4aeCWZNLQsdXUITdEz7LqT4wCgYIKoZIzj0EAwIw
    MDEOMAwGA1UECgwFQmlyY2gxHjAcBgNVBAMMFWNlcnRpZmljYXRlIGF1dGhvcml0
    eTAeFw0yNzAxMDQxMjI2NTRaFw0zNzAxMDExMjI2NTRaMDAxDjAMBgNVBAoMBUJp
    cmNoMR4wHAYDVQQDDBVjZXJ0aWZpY2F0ZSBhdXRob3JpdHkwWTATBgcqhkjOPQIB
    BggqhkjOPQMBBwNCAATV2BNcqvjoYUZ0FT2Q9jufd/SLqdAVRUm/vTGl9ife6iIX
    tZLYYZaNkr/OFOZA4pzIx3cDgsj/5gwXUpW3Qe2Io0UwQzASBgNVHRMBAf8ECDAG
    AQH/AgEBMA4GA1UdDwEB/wQEAwIBBjAdBgNVHQ4EFgQUzXYccUrQUUNF9fKVjj8D
    rq1wx08wCgYIKoZIzj0EAwIDSAAwRQIhANF1o848AwqGuGxAsDHHRAq/twtyn6rk
    9DlYdXKLGHaaAiBRyNQc9CKT2Wln2wZLY2/ptHLvxDzynQTet+XjW6kV+Q==
    -----END CERTIFICATE-----
- name: Cedar
  ca: |
    -----BEGIN CERTIFICATE-----
    MIIBpjCCAU2gAwIBAgIUAaLg4aeD9EuiGEWnzTdtoTTAOiUwCgYIKoZIzj0EAwIw
    MDEOMAwGA1UECgwFQ2VkYXIxHjAcBgNVBAMMFWNlcnRpZmljYXRlIGF1dGhvcml0
    eTAeFw0yNzAxMDQxMjI2NTRaFw0zNzAxMDExMjI2NTRaMDAxDjAMBgNVBAoMBUNl
    ZGFyMR4wHAYDVQQDDBVjZXJ0aWZpY2F0ZSBhdXRob3JpdHkwWTATBgcqhkjOPQIB
    BggqhkjOPQMBBwNCAASymbvtTiRJpYO0iOTSIf2zLop0+prF6KqixVPdL7nKvIAT
    cyEpWMzMqo3H3wmhLFAa7TkRmfkqpUUnLJaKRzuMo0UwQzASBgNVHRMBAf8ECDAG
    AQH/AgEBMA4GA1UdDwEB/wQEAwIBBjAdBgNVHQ4EFgQUynGLRgv2rG/OS6pWNX3H
    oYgkDqIwCgYIKoZIzj0EAwIDRwAwRAIgA3TxBsldWX+0AklwWDwjeIlhv64kr3CQ
    AF5zvWSqTE0CIA3In48bYKooBCugvbkSKP1N34I6hMD584rFdhQZ9H4X
    -----END CERTIFICATE-----
nodes:
- name: node0
  organisation: Centre
  public_key: 03c6d3e93dd7b98a2b7869a995c2436944319406c1afd48da93c72dac760abe5af
  roles:
  - peer
  - orderer
  address: 127.0.0.1:24201
- name: node1
  organisation: Alder
  public_key: 03df309a78ddf3ce7e3cbed84193a9c6822598bf27f62735a494a225a51738ed81
  roles:
  - peer
  - orderer
  address: 127.0.0.1:24211
- name: node2
  organisation: Birch
  public_key: 02051295966e58a1c4d8e18887f2ab6451ae505093d5877569375be8536249cd2b
  roles:
  - peer
  - orderer
  address: 127.0.0.1:24221
- name: node3
  organisation: Cedar
  public_key: 024170769030af0425958f38f322a00601c7f959d71bd2df06c19a6af2ebbc736d
  roles:
  - peer
  - orderer
  address: 127.0.0.1:24231
users:
- name: centre
  organisation: Centre
  public_key: 02b8998aac0b898dfe9de3ee7d79607de68853fb558638adaf594a51338becfef9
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
  public_key: 020bda850c58ccf5ccda398be4527bff2effdcee57a2a8d83186b7c0b0e23aade6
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
  public_key: 02c76f2a66793cc5d5d341e45a67e916aa0310478a6b70bcc4d8f2c3d0821923e5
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
  public_key: 03adf3b14395c57ce5e05911ec279b1125241254d78d1bfa9bcc6c324bc5a31bdf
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
          pattern: ^[^/]*$
          title: Creditor
          type: string
        day:
          format: date
          title: Value date
          type: string
        debtor:
          minLength: 1
          pattern: ^[^/]*$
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
