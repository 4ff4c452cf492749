package import AdminSupport
internal import Certificates
internal import DurableFiles
internal import NetworkTypes
internal import NodeConfig

extension LocalCluster {
  /// Creates an empty directory for a new member, or for one that lost its disk. Its addresses are
  /// derived from the other nodes' consecutive ports.
  package func emptyNode(_ id: UInt64) throws(CommandFailure) -> Node {
    let path = "\(directory)/n\(id)"
    let known = [BasicNodeConfiguration.name, "kvnode.log"]
    let names = try Self.names(in: path)
    guard names.allSatisfy({ known.contains($0) || NodeDirectory.isNonData($0) }) else {
      throw CommandFailure(
        "\(path) already contains data; omit --empty, or move the directory away")
    }
    guard let file = Self.file(id, like: nodes.map(\.file)) else {
      throw CommandFailure(
        "the addresses of node \(id) cannot be derived from those in \(directory): write "
          + "\(path)/\(BasicNodeConfiguration.name) by hand, using another node's file as a "
          + "template",
        status: .usage)
    }
    do { try DurableFile.makeDirectory(path, mode: 0o700) } catch {
      throw CommandFailure(error.description)
    }
    // A node with a configuration can be started, so its certificates come first.
    try enroll(file, in: path)
    try ClusterCreation.write(file.text, to: "\(path)/\(BasicNodeConfiguration.name)")
    return Node(directory: path, data: path, file: file)
  }

  /// Issues the node's certificate using another local node's CA, if the cluster uses TLS.
  private func enroll(_ file: BasicNodeConfiguration, in path: String) throws(CommandFailure) {
    let own = CertificateDirectory(in: path)
    guard !own.hasCA else { return }
    do {
      for node in nodes where node.data != path {
        let directory = CertificateDirectory(in: node.data)
        guard directory.hasCA, let ca = try directory.ca() else { continue }
        return try own.provision(with: ca, for: file, since: CertificateDirectory.unknownMembership)
      }
    } catch let failure as CommandFailure {
      throw failure
    } catch {
      throw CommandFailure("\(error)")
    }
  }

  /// Derives the configuration of node `id` from those of the other local nodes. Returns nil if
  /// there are no other nodes, or if their ports are not numbered the way `kvctl cluster init`
  /// numbers them.
  static func file(_ id: UInt64, like files: [BasicNodeConfiguration]) -> BasicNodeConfiguration? {
    guard (1...UInt64(Limits.localNodes)).contains(id), let first = files.first else { return nil }
    func deriveAddress(_ own: (BasicNodeConfiguration) -> HostPort) -> HostPort? {
      let base = Int(own(first).port) - Int(clamping: first.id)
      let isConsecutive = files.allSatisfy {
        Int(own($0).port) - Int(clamping: $0.id) == base && own($0).host == own(first).host
      }
      guard isConsecutive, let port = UInt16(exactly: base + Int(id)), port > 0 else { return nil }
      return HostPort(host: own(first).host, port: port)
    }
    guard let client = deriveAddress(\.client), let peer = deriveAddress(\.peer) else { return nil }
    return BasicNodeConfiguration(
      id: id, client: client, peer: peer, virtualAddress: first.virtualAddress,
      users: files.contains { $0.users == .owner } ? .owner : first.users)
  }
}
