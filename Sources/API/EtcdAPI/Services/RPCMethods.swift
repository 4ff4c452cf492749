/// The table of all supported etcd RPC methods.
enum RPCMethods {
  static let all =
    keyValue + lease + cluster + maintenance + authentication + coordination

  static let indexByPath = Dictionary(uniqueKeysWithValues: zip(all.map(\.path), all.indices))
  static let byGatewayPath = Dictionary(
    uniqueKeysWithValues: all.flatMap { method in method.gatewayPaths.map { ($0, method) } })

  private static let keyValue = [
    RPCMethod(
      "/etcdserverpb.KV/Range", at: "/kv/range", request: .rangeRequest, response: .rangeResponse,
      unary: KeyValueService.range),
    RPCMethod(
      "/etcdserverpb.KV/RangeStream", request: .rangeRequest,
      serverStream: KeyValueService.rangeStream),
    RPCMethod(
      "/etcdserverpb.KV/Put", at: "/kv/put", request: .putRequest, response: .putResponse,
      unary: KeyValueService.put),
    RPCMethod(
      "/etcdserverpb.KV/DeleteRange", at: "/kv/deleterange", request: .deleteRequest,
      response: .deleteResponse, unary: KeyValueService.deleteRange),
    RPCMethod(
      "/etcdserverpb.KV/Txn", at: "/kv/txn", request: .txnRequest, response: .txnResponse,
      unary: KeyValueService.transaction),
    RPCMethod(
      "/etcdserverpb.KV/Compact", at: "/kv/compaction", request: .compactionRequest,
      unary: KeyValueService.compact),
    RPCMethod(
      "/etcdserverpb.Watch/Watch", at: "/watch", request: .watchRequest, response: .watchResponse,
      stream: { WatchStream($0, $1) }),
  ]

  private static let lease = [
    RPCMethod(
      "/etcdserverpb.Lease/LeaseGrant", at: "/lease/grant", request: .leaseGrantRequest,
      response: .leaseGrantResponse, unary: LeaseService.grant),
    RPCMethod(
      "/etcdserverpb.Lease/LeaseRevoke", at: "/lease/revoke", "/kv/lease/revoke", request: .leaseID,
      unary: LeaseService.revoke),
    RPCMethod(
      "/etcdserverpb.Lease/LeaseKeepAlive", at: "/lease/keepalive", request: .leaseID,
      response: .keepAliveResponse, stream: { KeepAliveStream($0, $1) }),
    RPCMethod(
      "/etcdserverpb.Lease/LeaseTimeToLive", at: "/lease/timetolive", "/kv/lease/timetolive",
      request: .timeToLiveRequest, response: .timeToLiveResponse, unary: LeaseService.timeToLive),
    RPCMethod(
      "/etcdserverpb.Lease/LeaseLeases", at: "/lease/leases", "/kv/lease/leases",
      response: .leasesResponse, unary: LeaseService.leases),
  ]
}
