import ClientProtocol
import RaftTypes

extension SampleGenerator {
  mutating func stateQuery() -> StateQuery {
    var history = KeyHistoryQuery(range: .prefix(bytes()), limit: 20)
    (history.revision, history.after) = (flag() ? revision() : nil, bytes())
    return pick([
      .history(history),
      .lease(lease(), keysAfter: bytes()), .leases(after: LeaseID(max(1, number()))),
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
    var history = KeyHistoryPage()
    (history.more, history.isPartial, history.compacted) = (flag(), flag(), revision())
    for item in page().items {
      let author = pick([RevisionAuthor.unknown, .leaseExpiry, .user("ann", isRemoved: flag())])
      let time = flag() ? LogTime(milliseconds: number()) : nil
      history.entries.append(KeyHistoryEntry(item, time: time, author: author))
    }
    return pick([
      .history(history),
      .leases(leases, more: flag()), .lease(leases.first ?? empty, more: flag()), .keys(page()),
      .operation(.applied(revision())),
      .operation(pick([.notApplied, .unknown, .forgotten])),
    ])
  }
}
