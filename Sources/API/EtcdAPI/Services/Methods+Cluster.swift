internal import ClientServices

extension Methods {
  static let cluster = [
    Method(
      "/etcdserverpb.Cluster/MemberList", at: "/cluster/member/list", answers: .membersResponse,
      unary: ClusterService.list),
    Method(
      "/etcdserverpb.Cluster/MemberAdd", at: "/cluster/member/add", takes: .memberAddRequest,
      for: .root, unary: ClusterService.add),
    Method(
      "/etcdserverpb.Cluster/MemberUpdate", at: "/cluster/member/update",
      takes: .memberUpdateRequest, for: .root, unary: ClusterService.update),
    Method(
      "/etcdserverpb.Cluster/MemberRemove", at: "/cluster/member/remove", takes: .number,
      answers: .membersResponse, for: .root, unary: ClusterService.remove),
    Method(
      "/etcdserverpb.Cluster/MemberPromote", at: "/cluster/member/promote", takes: .number,
      answers: .membersResponse, for: .root, unary: ClusterService.promote),
  ]

  static let maintenance = [
    Method(
      "/etcdserverpb.Maintenance/Status", at: "/maintenance/status", answers: .statusResponse,
      unary: MaintenanceService.status
    ).readingStateDirectly(),
    Method(
      "/etcdserverpb.Maintenance/Alarm", at: "/maintenance/alarm", takes: .alarmRequest,
      answers: .alarmResponse,
      unary: MaintenanceService.alarm
    ).readingStateDirectly(),
    Method(
      "/etcdserverpb.Maintenance/Defragment", at: "/maintenance/defragment", for: .root,
      unary: MaintenanceService.defragment
    ).readingStateDirectly(),
    Method(
      "/etcdserverpb.Maintenance/Hash", at: "/maintenance/hash", answers: .hashResponse,
      for: .root, unary: MaintenanceService.hash
    ).readingStateDirectly(),
    Method(
      "/etcdserverpb.Maintenance/HashKV", at: "/maintenance/hashkv", takes: .hashKVRequest,
      answers: .hashKVResponse, for: .root, unary: MaintenanceService.hashKV
    ).readingStateDirectly(),
    Method(
      "/etcdserverpb.Maintenance/Snapshot", at: "/maintenance/snapshot",
      answers: .snapshotResponse, for: .root, responses: SnapshotTransfer.begin
    ).readingStateDirectly(),
    Method(
      "/etcdserverpb.Maintenance/MoveLeader", at: "/maintenance/transfer-leadership",
      takes: .moveLeaderRequest, unary: MaintenanceService.moveLeader),
    Method(
      "/etcdserverpb.Maintenance/Downgrade", at: "/maintenance/downgrade", for: .root,
      unary: MaintenanceService.downgrade),
    Method("/grpc.health.v1.Health/Check", for: .anonymous, unary: HealthService.check),
    Method(
      "/grpc.health.v1.Health/Watch", for: .anonymous, waits: true, responses: HealthService.watch),
  ]

  static let coordination = [
    Method(
      "/v3lockpb.Lock/Lock", at: "/lock/lock", takes: .lockRequest, answers: .lockResponse,
      waits: true, unary: ElectionService.lock),
    Method(
      "/v3lockpb.Lock/Unlock", at: "/lock/unlock", takes: .unlockRequest,
      unary: ElectionService.unlock),
    Method(
      "/v3electionpb.Election/Campaign", at: "/election/campaign", takes: .campaignRequest,
      answers: .campaignResponse, waits: true, unary: ElectionService.campaign),
    Method(
      "/v3electionpb.Election/Proclaim", at: "/election/proclaim", takes: .proclaimRequest,
      unary: ElectionService.proclaim),
    Method(
      "/v3electionpb.Election/Resign", at: "/election/resign", takes: .proclaimRequest,
      unary: ElectionService.resign),
    Method(
      "/v3electionpb.Election/Leader", at: "/election/leader", takes: .leaderRequest,
      answers: .leaderResponse, unary: ElectionService.leader),
    Method(
      "/v3electionpb.Election/Observe", at: "/election/observe", takes: .leaderRequest,
      answers: .leaderResponse, waits: true,
      responses: { context, message throws(Status) in
        try ElectionService.observe(context, message, to: context.output)
      }),
  ]
}
