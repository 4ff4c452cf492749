import Certificates
import ClientConnections
import ClientServices
import Credentials
import EtcdAPI
import FoundationEssentials
import HTTPAPI
import LoopEnvironment
import NIOCore
import NodeRuntime
import RaftTypes

/// The servers of one I/O thread. Confined to that thread's event loop.
final class IOWorker {
  /// What all workers of a node share.
  struct Shared: Sendable {
    let configuration: NodeConfiguration
    let source: NIOLoopBound<any NodeStateSource>
    /// Nil until the node belongs to a cluster.
    let member: MemberResources?
    let owner: OwnerCheck?
    let http: HTTPServerGroup
    let etcd: EtcdServerGroup
    let credentials: CredentialCache
  }

  struct MemberResources: Sendable {
    let cluster: ClusterID
    let scans: KVStoreBackgroundThreads
    let audit: AuditLog?
  }

  let loop: any EventLoop
  let link: ReplicaLink
  let services: ClientRequestDispatcher
  let http: HTTPServer
  let handshakes: HandshakeScheduler
  /// Nil until the node belongs to a cluster, as is `authenticator`.
  let etcd: EtcdServer?
  let authenticator: UserAuthenticator?

  init(_ shared: Shared, _ mailboxes: LinkMailboxes, on loop: any EventLoop) {
    self.loop = loop
    link = ReplicaLink(mailboxes, on: loop)
    services = ClientRequestDispatcher(port: link, environment: EventLoopTimeAndRandomSource(loop))
    handshakes = HandshakeScheduler(on: loop)
    let node = NodeProxy(
      link: link, source: shared.source, cluster: shared.member?.cluster,
      scans: shared.member?.scans)
    http = HTTPServer(
      on: loop, port: node, services: services, group: shared.http,
      names: shared.configuration.names)
    http.connectionRejection = shared.owner?.rejection
    let etcd = EtcdServer(
      on: loop, port: node, services: services, settings: shared.configuration.etcd,
      group: shared.etcd, batches: http.batches)
    // Even a node without a cluster negotiates HTTP/2, for its probes and its status.
    http.serveHTTP2 = { try etcd.serve($0, $1, routes: $2) }
    guard let member = shared.member else {
      (self.etcd, authenticator) = (nil, nil)
      return
    }
    self.etcd = etcd
    authenticator = UserAuthenticator(for: services, on: loop, cache: shared.credentials)
    services.audit = member.audit
    http.etcdGateway = etcd
    http.sharedSettings = shared.configuration.sharedSettings
  }

  func stop() { link.close() }
}
