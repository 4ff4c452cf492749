import ClientProtocol

extension SampleGenerator {
  mutating func stateQuery() -> StateQuery {
    pick([
      .lease(lease(), keysAfter: bytes()), .leases(after: lease()),
      .operation(bytes(), sentAgo: number()), .auth(user: "ann"), .auth(role: "web"),
      .keys(array(upTo: 4) { $0.bytes() }),
    ])
  }

  mutating func stateQueryResult() -> StateQueryResult {
    let leases = array(upTo: 4) { samples in
      LeaseView(
        id: samples.lease(), timeToLive: samples.number(), left: samples.number(),
        keys: samples.array(upTo: 3) { $0.bytes() })
    }
    let empty = LeaseView(id: lease(), timeToLive: number(), left: number())
    return pick([
      .leases(leases, more: flag()), .lease(leases.first ?? empty, more: flag()), .keys(page()),
      .operation(.applied(revision())),
      .operation(pick([.notApplied, .unknown, .forgotten])),
    ])
  }
}
