schema: {type: object}
key: [year, number]
common: true
policy: {organisation_in: /buyer, role: submitter}
amend: {all: [{organisation_in: /buyer, role: submitter}, {organisation_in: /seller, role: admin, count: 1}]}
cancel: {majority: admin}
fixed: [buyer]
references: {follows: order}
indexes: [seller]
tally: true
states:
  field: status
  first: [open]
  steps: [{from: open, to: delivered, policy: {organisation_in: /buyer, role: submitter}, fields: [day]}]
