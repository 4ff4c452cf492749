/// How Quoin is installed and supervised on the lab's hosts.
protocol HostDeployment {
  /// The addresses that it can host.
  var addresses: [TestAddress] { get }
  /// Creates the lab's namespaces and links.
  func createNetwork() throws
  /// Starts a cluster with TLS and authentication, and returns the path of its CA certificate.
  func install() async throws -> String
  /// Sends a signal to `kvnode` or `vipguard`, if it runs.
  func signal(_ number: Int32, to daemon: String, on host: Int)
  /// Kills the daemons, which stay dead until `start`.
  func kill(_ daemons: [String], on host: Int) throws
  func start(_ host: Int) throws
  /// The last lines that the host's daemons have logged.
  func recentLog(of host: Int) -> String
}
