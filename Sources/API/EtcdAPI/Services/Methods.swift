/// Everything that can be called.
enum Methods {
  static let all =
    keyValue + lease + cluster + maintenance + authentication + coordination

  static let indexByPath = Dictionary(uniqueKeysWithValues: zip(all.map(\.path), all.indices))
  static let byPlace = Dictionary(
    uniqueKeysWithValues: all.flatMap { method in method.places.map { ($0, method) } })

  private static let keyValue = [
    Method(
      "/etcdserverpb.KV/Range", at: "/kv/range", takes: .rangeRequest, answers: .rangeResponse,
      unary: KeyValueService.range),
    Method(
      "/etcdserverpb.KV/RangeStream", takes: .rangeRequest, responses: KeyValueService.rangeStream),
    Method(
      "/etcdserverpb.KV/Put", at: "/kv/put", takes: .putRequest, answers: .putResponse,
      unary: KeyValueService.put),
    Method(
      "/etcdserverpb.KV/DeleteRange", at: "/kv/deleterange", takes: .deleteRequest,
      answers: .deleteResponse, unary: KeyValueService.deleteRange),
    Method(
      "/etcdserverpb.KV/Txn", at: "/kv/txn", takes: .txnRequest, answers: .txnResponse,
      unary: KeyValueService.transaction),
    Method(
      "/etcdserverpb.KV/Compact", at: "/kv/compaction", takes: .compactionRequest,
      unary: KeyValueService.compact),
    Method(
      "/etcdserverpb.Watch/Watch", at: "/watch", takes: .watchRequest, answers: .watchResponse,
      stream: { WatchStream($0, $1) }),
  ]

  private static let lease = [
    Method(
      "/etcdserverpb.Lease/LeaseGrant", at: "/lease/grant", takes: .leaseGrantRequest,
      answers: .leaseGrantResponse, unary: LeaseService.grant),
    Method(
      "/etcdserverpb.Lease/LeaseRevoke", at: "/lease/revoke", "/kv/lease/revoke", takes: .leaseID,
      unary: LeaseService.revoke),
    Method(
      "/etcdserverpb.Lease/LeaseKeepAlive", at: "/lease/keepalive", takes: .leaseID,
      answers: .keepAliveResponse, stream: { KeepAliveStream($0, $1) }),
    Method(
      "/etcdserverpb.Lease/LeaseTimeToLive", at: "/lease/timetolive", "/kv/lease/timetolive",
      takes: .timeToLiveRequest, answers: .timeToLiveResponse, unary: LeaseService.timeToLive),
    Method(
      "/etcdserverpb.Lease/LeaseLeases", at: "/lease/leases", "/kv/lease/leases",
      answers: .leasesResponse, unary: LeaseService.leases),
  ]
}
