internal import ArgumentParser
internal import Certificates
internal import ClusterBootstrap
internal import FoundationEssentials
internal import JSONText
internal import KeyValueClient
internal import NodeConfig

struct ClusterInitCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "init", abstract: "Create a cluster's data directories without starting it.",
    discussion: """
      By default, all nodes are on this machine, and serve everyone who can reach them. With \
      --machine, creates only the first node and prints a join command for each other machine. \
      With the Debian package, use kvctl setup instead.

      If any node already has data, the command fails and changes nothing. This prevents a \
      cluster that lost disks from restarting as a new, empty one. No option overrides this check.

      Examples:
        kvctl cluster init --nodes 5 --secure
        kvctl cluster init --machine 10.0.0.1
      """)

  @OptionGroup var dataDirectory: DataDirectoryOptions
  @OptionGroup var layout: ClusterLayoutOptions
  @Option(
    help: ArgumentHelp(
      """
      Create the first node of a multi-machine cluster, with TLS and authentication, at this \
      address.
      """,
      valueName: "address"))
  var machine: String?
  @Option(help: "With --machine: total number of machines.")
  var machines: UInt64 = 3
  @Flag(help: "Enable TLS. Implied by --machine.")
  var secure = false
  @OptionGroup var output: OutputOptions

  func validate() throws {
    guard machine == nil || layout.isDefault else {
      throw ValidationError(
        "--machine creates a single node, and cannot be combined with layout options.")
    }
    guard (1...99).contains(machines) else {
      throw ValidationError("--machines must be between 1 and 99.")
    }
    guard machine.map({ Endpoint(host: $0, port: 1).isUsable }) ?? true else {
      throw ValidationError("--machine must be an address or a host name, without a port.")
    }
  }

  func run() async throws {
    let directory = try Paths.absolute(dataDirectory.data)
    try ClusterCreation.finishInterrupted(directory)
    let users: ListenUsers? = secure ? nil : .all
    let files = machine.map { [BasicNodeConfiguration(1, on: $0)] } ?? layout.files(users: users)
    let isSecure = secure || machine != nil
    let creation = ClusterCreation(
      directory: directory, nodes: files, ca: isSecure ? try .generate() : nil,
      authentication: machine == nil ? .disabled : .generatedPassword)
    try creation.run()
    let certificates = CertificateDirectory(in: "\(directory)/n1")
    let tokens = try (1..<(machine == nil ? 1 : machines)).map { number in
      try certificates.makeToken(for: number + 1, at: "\(files[0].client)", Date()).text
    }
    let created = ["created a \(creation.nodes.count)-node cluster in \(directory)"]
    let next =
      machine == nil
      ? ["start it:  kvctl cluster up --data \(dataDirectory.data)"]
      : joinInstructions(tokens, in: directory)
    try output.print(created + RootPassword(in: directory).hint + next) {
      $0.members(of: files, in: directory)
      $0.member("tokens", tokens)
    }
  }

  private func joinInstructions(_ tokens: [String], in directory: String) -> [String] {
    let start = ["start it:  kvnode --config \(directory)/n1/\(BasicNodeConfiguration.name)"]
    guard !tokens.isEmpty else { return start }
    return start + ["", "then, within an hour, run one of these on each other machine:", ""]
      + tokens.map { "  kvnode join \($0)" }
      + ["", "each token can be used once; to create more, run kvctl member token"]
  }
}

extension Endpoint {
  /// Whether the endpoint's text form parses back to the same value.
  var isUsable: Bool { Endpoint(description) == self }
}
