internal import ClientServices

extension RPCMethods {
  static let cluster = [
    RPCMethod(
      "/etcdserverpb.Cluster/MemberList", at: "/cluster/member/list", request: .memberListRequest,
      response: .membersResponse, unary: ClusterService.list),
    RPCMethod(
      "/etcdserverpb.Cluster/MemberAdd", at: "/cluster/member/add", request: .memberAddRequest,
      for: .root, unary: ClusterService.add),
    RPCMethod(
      "/etcdserverpb.Cluster/MemberUpdate", at: "/cluster/member/update",
      request: .memberUpdateRequest, for: .root, unary: ClusterService.update),
    RPCMethod(
      "/etcdserverpb.Cluster/MemberRemove", at: "/cluster/member/remove", request: .memberID,
      response: .membersResponse, for: .root, unary: ClusterService.remove),
    RPCMethod(
      "/etcdserverpb.Cluster/MemberPromote", at: "/cluster/member/promote", request: .memberID,
      response: .membersResponse, for: .root, unary: ClusterService.promote),
  ]

  static let maintenance = [
    RPCMethod(
      "/etcdserverpb.Maintenance/Status", at: "/maintenance/status", response: .statusResponse,
      unary: MaintenanceService.status
    ).readingStateDirectly(),
    RPCMethod(
      "/etcdserverpb.Maintenance/Alarm", at: "/maintenance/alarm", request: .alarmRequest,
      response: .alarmResponse,
      unary: MaintenanceService.alarm
    ).readingStateDirectly(),
    RPCMethod(
      "/etcdserverpb.Maintenance/Defragment", at: "/maintenance/defragment", for: .root,
      unary: MaintenanceService.defragment
    ).readingStateDirectly(),
    RPCMethod(
      "/etcdserverpb.Maintenance/Hash", at: "/maintenance/hash", response: .hashResponse,
      for: .root, unary: MaintenanceService.hash
    ).readingStateDirectly(),
    RPCMethod(
      "/etcdserverpb.Maintenance/HashKV", at: "/maintenance/hashkv", request: .hashKVRequest,
      response: .hashKVResponse, for: .root, unary: MaintenanceService.hashKV
    ).readingStateDirectly(),
    RPCMethod(
      "/etcdserverpb.Maintenance/Snapshot", at: "/maintenance/snapshot",
      response: .snapshotResponse, for: .root, serverStream: SnapshotTransfer.begin
    ).readingStateDirectly(),
    RPCMethod(
      "/etcdserverpb.Maintenance/MoveLeader", at: "/maintenance/transfer-leadership",
      request: .moveLeaderRequest, unary: MaintenanceService.moveLeader),
    RPCMethod(
      "/etcdserverpb.Maintenance/Downgrade", at: "/maintenance/downgrade", for: .root,
      unary: MaintenanceService.downgrade),
    RPCMethod("/grpc.health.v1.Health/Check", for: .anonymous, unary: HealthService.check),
    RPCMethod(
      "/grpc.health.v1.Health/Watch", for: .anonymous, blocks: true,
      serverStream: HealthService.watch),
  ]

  static let coordination = [
    RPCMethod(
      "/v3lockpb.Lock/Lock", at: "/lock/lock", request: .lockRequest, response: .lockResponse,
      blocks: true, unary: ElectionService.lock),
    RPCMethod(
      "/v3lockpb.Lock/Unlock", at: "/lock/unlock", request: .unlockRequest,
      unary: ElectionService.unlock),
    RPCMethod(
      "/v3electionpb.Election/Campaign", at: "/election/campaign", request: .campaignRequest,
      response: .campaignResponse, blocks: true, unary: ElectionService.campaign),
    RPCMethod(
      "/v3electionpb.Election/Proclaim", at: "/election/proclaim", request: .proclaimRequest,
      unary: ElectionService.proclaim),
    RPCMethod(
      "/v3electionpb.Election/Resign", at: "/election/resign", request: .proclaimRequest,
      unary: ElectionService.resign),
    RPCMethod(
      "/v3electionpb.Election/Leader", at: "/election/leader", request: .leaderRequest,
      response: .leaderResponse, unary: ElectionService.leader),
    RPCMethod(
      "/v3electionpb.Election/Observe", at: "/election/observe", request: .leaderRequest,
      response: .leaderResponse, blocks: true,
      serverStream: { context, message throws(GRPCStatus) in
        try ElectionService.observe(context, message, to: context.output)
      }),
  ]
}
