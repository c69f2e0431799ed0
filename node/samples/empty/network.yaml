# The members are for `minidlt app test` and `minidlt demo --app`. A running network keeps its own.
organisations: [Operator, Alder, Birch]
nodes:
  - organisation: Operator
  - organisation: Alder
  - organisation: Birch
users:
  - {name: operator, organisation: Operator, roles: &all [admin, userinvoker, nodeinvoker, policyinvoker, submitter]}
  - {name: alder, organisation: Alder, roles: *all}
  - {name: birch, organisation: Birch, roles: *all}

# Each name with its file, as in {order: order.yaml}. `minidlt app apply` sets these.
books: {}
record_types: {}
