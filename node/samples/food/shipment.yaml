# The sender makes a shipment, and the receiver says that it came. Any other change needs both.
schema: shipment.schema.json
key: [number]
policy: {organisation_in: /from, role: submitter}
amend:
  all: [{organisation_in: /from, role: submitter}, {organisation_in: /to, role: submitter}]
fixed: [from]
references: {lots: lot}
indexes: [to, dispatched]
states:
  field: status
  first: [packed]
  steps: [{from: packed, to: received, policy: {organisation_in: /to, role: submitter}}]
