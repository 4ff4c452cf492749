import ClusterHarness
import Glibc
import KeyValueClient
import Synchronization
import Testing

/// A cluster with TLS, authentication and a restricted user, in a network namespace of its own, so
/// that a test can give it a firewall. Each node runs with its ID as its group, for `meta skgid`.
final class SecureSite: Sendable {
  static let password = "planted-password"

  let cluster: Cluster
  private let host: NetworkHost
  private let programs = Mutex<[ChildProcess]>([])
  private let disks = Mutex<[TmpfsDisk]>([])
  private let authority: Mutex<String>
  private let namespace: [String]

  /// Runs `body` with a site whose nodes have not been started.
  static func use(_ body: (SecureSite) async throws -> Void) async throws {
    try await Cluster.use(starting: false) { cluster in
      let site = try await SecureSite(cluster)
      // A traced node cannot be reaped before its tracer has gone.
      defer { for program in site.programs.withLock({ $0 }) { program.killAndWait() } }
      try await body(site)
    }
  }

  private init(_ cluster: Cluster) async throws {
    self.cluster = cluster
    host = try await NetworkHost(1, beside: cluster)
    namespace = host.commandPrefix
    authority = Mutex(cluster.directory(1) + "/tls/authority.pem")
    try TextFile.write(Self.password, to: cluster.scratch.path + "/password")
    try await require("kvctl cluster init --secure " + cluster.layout.joined(separator: " "))
  }

  var scratch: String { cluster.scratch.path }
  var ca: String { authority.withLock { $0 } }
  var urls: String { cluster.ids.map { "https://\(cluster.endpoint($0))" }.joined(separator: ",") }
  /// The flags of kvctl for the restricted user.
  var user: String { "--cacert \(ca) --user ann:\(Self.password)" }

  func start(_ ids: Int..., flags: String = "", variables: [String] = []) throws {
    for id in ids {
      cluster.launcher.kill(id)
      try cluster.launcher.start(
        id, flags.split(separator: " ").map(String.init),
        wrapper: namespace + ["setpriv", "--regid=\(id)", "--clear-groups", "env"] + variables
          // libfaketime hides the arguments of the first program that loads it from Swift.
          + ["env"])
    }
  }

  /// Starts all nodes, enables authentication, and makes node 1 the leader.
  func bringUp(flags: String = "") async throws {
    try start(1, 2, 3, flags: flags)
    try await retry("kvctl put app/first 1")
    try await require(
      """
      kvctl role add app && kvctl role permit app readwrite app/ --prefix
      kvctl user add ann --role app --password-file password --timeout 60s
      kvctl auth enable --password-file password --timeout 60s && kvctl logout
      """)
    try await retry("kvctl leader move 1 && kvctl status | grep 'can lose 1'")
  }

  /// Starts a shell script in the site, with kvctl on the PATH and the nodes as its endpoints.
  private func launch(_ script: String) throws -> Cluster.RunningCommand {
    let binaries = try ExecutablePaths.find().kvctl.dropLast("/kvctl".count)
    let nodes = cluster.ids.map { "\(cluster.endpoint($0))" }.joined(separator: ",")
    return try host.launch([
      "HOME=\(scratch)", "XDG_CONFIG_HOME=\(scratch)/.config", "QUOIN_ENDPOINTS=\(nodes)", "sh",
      "-ec", "cd \(scratch); PATH=\(binaries):$PATH:/usr/sbin; export no_proxy=*\n\(script)",
    ])
  }

  func sh(_ script: String) async throws -> Cluster.CommandResult {
    try await launch(script).finish()
  }

  func succeeds(_ script: String) async throws -> Bool { try await sh(script).code == 0 }

  @discardableResult
  func require(_ script: String) async throws -> String {
    let result = try await sh(script)
    try #require(result.code == 0, "\(script): \(result)")
    return result.output
  }

  func retry(_ script: String) async throws {
    _ = try await eventually(script) { try await succeeds(script) ? true : nil }
  }

  /// Runs one program until the site ends.
  func background(_ command: String) throws {
    let process = try launch("exec " + command).process
    programs.withLock { $0.append(process) }
  }

  // MARK: Faults

  func drop(_ match: String, hook: String = "output") async throws {
    try await require(
      "nft 'add table inet test; add chain inet test c { type filter hook \(hook) priority 0; }; "
        + "add rule inet test c \(match) drop'")
  }

  func delaySyncs(of id: Int, by time: String) throws {
    try background(
      "strace -fqq -o /dev/null -e trace=fdatasync -e inject=fdatasync:delay_enter=\(time) "
        + "-p \(try cluster.process(id).pid)")
  }

  /// Restarts a node on a file system of this size.
  func shrinkDisk(of id: Int, megabytes: UInt64) async throws {
    _ = try await cluster.stop(id)
    let disk = try TmpfsDisk(at: cluster.directory(id), megabytes: megabytes)
    disks.withLock { $0.append(disk) }
    try start(id)
  }

  /// Writes up to 220 MB, and stops at the first error.
  func fillDisks() async throws {
    try await retry("kvctl put app/first 2")
    try TestDirectory.write(IncompressibleData.megabyte, to: scratch + "/large")
    _ = try await sh(
      "curl -sfL --location-trusted --fail-early -m 5 --cacert \(ca) -u ann:\(Self.password) "
        + "-X PUT --data-binary @large 'https://\(cluster.endpoint(1))/v1/kv/app/[1-220]'")
  }

  /// Restarts all nodes with a company's certificate for clients.
  /// - Parameter lifetime: In the syntax of date(1).
  func useCertificate(lifetime: String) async throws {
    try await require(
      """
      key='-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes'
      openssl req -x509 $key -keyout ca.key -out ca.pem -subj /CN=company -days 99
      openssl req $key -keyout own.key -out own.csr -subj /CN=store \\
        -addext subjectAltName=IP:\(cluster.host),IP:\(cluster.vip.host)
      touch index
      printf '%s\\n' '[ca]' default_ca=d '[d]' database=index new_certs_dir=. rand_serial=yes \\
        default_md=sha256 policy=p copy_extensions=copy '[p]' commonName=supplied >ca.cnf
      openssl ca -batch -notext -config ca.cnf -cert ca.pem -keyfile ca.key -in own.csr \\
        -out own.pem -startdate $(date -ud '-1 day' +%y%m%d%H%M%SZ) \\
        -enddate $(date -ud '\(lifetime)' +%y%m%d%H%M%SZ)
      cat ca.pem \(ca) >both.pem
      """)
    authority.withLock { $0 = scratch + "/both.pem" }
    try start(1, 2, 3, flags: "--tls-certificate \(scratch)/own.pem --tls-key \(scratch)/own.key")
  }

  /// Lets node 1 hold service addresses.
  func startGuard() async throws {
    try background("vipguard --socket \(scratch)/guard --networks \(NetworkHost.network)")
    try await retry("test -S guard")
  }

  var guardFlags: String {
    "--vip-guard \(scratch)/guard --addresses-networks \(NetworkHost.network)"
  }
}
