package import AdminSupport
internal import Certificates
internal import Glibc
internal import NetworkTypes
internal import NodeConfig

extension LocalCluster {
  /// Creates an empty directory for a new member, or for one that lost its disk. Its addresses are
  /// derived from the other nodes' consecutive ports.
  package func emptyNode(_ id: UInt64) throws(CommandFailure) -> Node {
    let path = "\(directory)/n\(id)"
    let known = [NodeFile.name, "kvnode.log", "lock", CertificateFolder.name]
    guard try Self.names(in: path).allSatisfy(known.contains) else {
      throw CommandFailure(
        "\(path) already contains data; omit --empty, or move the directory away")
    }
    guard let file = Self.file(id, like: nodes.map(\.file)) else {
      throw CommandFailure(
        "the addresses of node \(id) cannot be derived from those in \(directory): write "
          + "\(path)/\(NodeFile.name) by hand, using another node's file as a template",
        status: .usage)
    }
    guard mkdir(path, 0o755) == 0 || errno == EEXIST else {
      throw CommandFailure("cannot create \(path): \(String(cString: strerror(errno)))")
    }
    try ClusterCreation.write(file.text, to: "\(path)/\(NodeFile.name)")
    try enroll(file, in: path)
    return Node(directory: path, data: path, file: file)
  }

  /// The node gets its certificates from a sibling, if the cluster encrypts.
  private func enroll(_ file: NodeFile, in path: String) throws(CommandFailure) {
    let own = CertificateFolder(in: path)
    guard !own.isMade else { return }
    do {
      for node in nodes where node.data != path {
        let folder = CertificateFolder(in: node.data)
        guard folder.isMade, let authority = try folder.authority() else { continue }
        return try own.begin(with: authority, for: file, since: CertificateFolder.unknownMembership)
      }
    } catch let failure as CommandFailure {
      throw failure
    } catch {
      throw CommandFailure("\(error)")
    }
  }

  /// Nil when the files are none, or are not laid out as `cluster init` does.
  static func file(_ id: UInt64, like files: [NodeFile]) -> NodeFile? {
    guard (1...UInt64(Limits.localNodes)).contains(id), let first = files.first else { return nil }
    func place(_ own: (NodeFile) -> HostPort) -> HostPort? {
      let base = Int(own(first).port) - Int(clamping: first.id)
      let isEven = files.allSatisfy {
        Int(own($0).port) - Int(clamping: $0.id) == base && own($0).host == own(first).host
      }
      guard isEven, let port = UInt16(exactly: base + Int(id)), port > 0 else { return nil }
      return HostPort(host: own(first).host, port: port)
    }
    guard let client = place(\.client), let peer = place(\.peer) else { return nil }
    return NodeFile(
      id: id, client: client, peer: peer, virtualAddress: first.virtualAddress)
  }
}
