internal import ArgumentParser
internal import Certificates
internal import ClusterBootstrap
internal import FoundationEssentials
internal import KeyValueClient
internal import NodeConfig

struct ClusterInit: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "init", abstract: "Creates a cluster: formats a data directory for each node.",
    discussion: """
      All nodes on this machine; with --machine one, and a line to paste on each other machine. \
      Refuses, and changes nothing, where any node has data already: a cluster that lost its \
      disks must not come back as a new, empty one. There is no option that overrides this.
      """)

  @OptionGroup var place: ClusterDirectory
  @OptionGroup var layout: LayoutOptions
  @Option(
    help: ArgumentHelp(
      "Begins an encrypted, closed cluster of several machines: how the others reach this one.",
      valueName: "address"))
  var machine: String?
  @Option(help: "With --machine: how many machines there will be.")
  var machines: UInt64 = 3
  @Flag(help: "Encrypts connections; --machine does so by itself.")
  var secure = false

  func validate() throws {
    guard machine == nil || layout.isDefault else {
      throw ValidationError("--machine begins one node here: it takes no other layout.")
    }
    guard (1...99).contains(machines) else {
      throw ValidationError("--machines must lie between 1 and 99.")
    }
    guard machine.map({ Endpoint(host: $0, port: 1).isUsable }) ?? true else {
      throw ValidationError("--machine is an address or a name, without a port.")
    }
  }

  func run() async throws {
    let directory = try Paths.absolute(place.data)
    try ClusterCreation.finishInterrupted(directory)
    let files = machine.map { [NodeFile(1, on: $0)] } ?? layout.files
    let isSecure = secure || machine != nil
    let creation = ClusterCreation(
      directory: directory, nodes: files, authority: isSecure ? try .made() : nil,
      authentication: machine == nil ? .disabled : .generatedPassword)
    try creation.run()
    var printer = Printer()
    try printer.line("created a cluster of \(creation.nodes.count) in \(directory)")
    for line in RootPassword(in: directory).hint { try printer.line(line) }
    if machine == nil {
      try printer.line("start it:  kvctl cluster up --data \(place.data)")
    } else {
      for line in try invitation(files[0], in: directory) { try printer.line(line) }
    }
    try printer.flush()
  }

  private func invitation(_ first: NodeFile, in directory: String) throws -> [String] {
    let folder = CertificateFolder(in: "\(directory)/n1")
    let tokens = try (1..<machines).map { number in
      try folder.makeToken(for: number + 1, at: "\(first.client)", Date())
    }
    let start = ["start it:  kvnode --config \(directory)/n1/\(NodeFile.name)"]
    guard !tokens.isEmpty else { return start }
    return start + ["", "then, within an hour, on each other machine one of these:", ""]
      + tokens.map { "  kvnode join \($0.text)" }
      + ["", "each works once; kvctl member token makes more"]
  }
}

extension Endpoint {
  /// Whether it can be written and read again.
  var isUsable: Bool { Endpoint(description) == self }
}
