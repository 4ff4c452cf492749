internal import ArgumentParser
internal import ClusterAdmin
internal import KeyValueClient

/// The options with which every machine runs the same `kvctl setup`.
struct FoundingOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      "Addresses or host names of the first three to nine machines, in the same order on all.",
      valueName: "list")
  )
  var founders: String?
  @Option(
    help: ArgumentHelp("With --founders: a directory from kvctl cluster secret.", valueName: "dir"),
    completion: .directory)
  var secret: String?
  @Option(
    help: ArgumentHelp(
      "With --founders: the ID of a machine that is not among them.", valueName: "id"))
  var node: UInt64?

  var isUsed: Bool { founders != nil }
  var hosts: [String] { (founders ?? "").split { $0 == "," || $0 == " " }.map(String.init) }

  func validate() throws {
    guard isUsed == (secret != nil), isUsed || node == nil else {
      throw ValidationError("--founders and --secret need each other, and --node needs both.")
    }
    guard isUsed else { return }
    // At least three, so that a quorum remains to readmit a founder that has lost its disk.
    guard (3...9).contains(hosts.count), Set(hosts).count == hosts.count,
      hosts.allSatisfy({ Endpoint(host: $0, port: 1).isUsable && Endpoint($0) == nil })
    else {
      throw ValidationError(
        "--founders must be three to nine different addresses or host names, without ports.")
    }
  }

  /// This machine's node ID and address.
  func identify(host: String?) throws(CommandFailure) -> (id: UInt64, host: String) {
    let own = host == nil ? try AdvertisedAddress.own(among: hosts) : host
    if let own, let index = hosts.firstIndex(of: own) {
      let id = UInt64(index + 1)
      guard node ?? id == id else {
        throw CommandFailure("the founder \(own) is node \(id); omit --node", status: .usage)
      }
      return (id, own)
    }
    guard let own, let node, node > hosts.count else {
      throw CommandFailure(
        "\(own ?? "this machine") is not among --founders; to add it, give --host and a --node "
          + "above \(hosts.count) that no other machine has. Behind NAT, list each founder "
          + "exactly as its --advertise",
        status: .usage)
    }
    return (node, own)
  }
}
