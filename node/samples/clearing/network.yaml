# Three companies charge each other. A clearing centre keeps their accounts, and gives them credit.
network: clearing
organisations: [Centre, Alder, Birch, Cedar]
nodes:
  - organisation: Centre
  - organisation: Alder
  - organisation: Birch
  - organisation: Cedar
users:
  - {name: centre, organisation: Centre, roles: &all [admin, userinvoker, nodeinvoker, policyinvoker, contractinvoker, submitter]}
  - {name: alder, organisation: Alder, roles: *all}
  - {name: birch, organisation: Birch, roles: *all}
  - {name: cedar, organisation: Cedar, roles: *all}
books: {clearing: clearing.yaml}
record_types: {notice: notice.yaml, charge: charge.yaml}
