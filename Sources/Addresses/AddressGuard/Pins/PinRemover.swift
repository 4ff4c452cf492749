import Glibc
import GuardProtocol
package import NetworkTypes
import RaftTypes
import UnitSupervision

/// `vipguard --unpin`: removes pins from a host without its cluster. It works on the units, the
/// addresses and the records in that order, so that an interrupted run can be repeated.
package enum PinRemover {
  /// - Parameter selection: service addresses, or nil for all pins on this host.
  package static func run(_ selection: [IPAddress]?, socket: String) throws {
    try run(selection, socket: socket, stopUnits: stopUnits, unpin: LinuxHostNetwork.unpin)
  }

  /// - Parameter unpin: removes the kernel's pinned addresses that its argument selects.
  static func run(
    _ selection: [IPAddress]?, socket: String,
    stopUnits: ([IPAddress]?, [GuardPin.Unit]) throws -> [IPAddress],
    unpin: ((IPAddress) -> Bool) throws -> [String]
  ) throws {
    guard try !SeqPacketSocket.isListening(at: socket) else {
      throw SystemError(
        message: "the vipguard at \(socket) would restore the pin; use kvctl address unpin, or "
          + "first run systemctl stop quoin-kvnode quoin-vipguard")
    }
    let directory = PinDirectory(socket: socket)
    defer { directory.removeIfEmpty() }
    // In a container, a shell may see another boot ID than vipguard did in its sandbox.
    let files = try directory.allRecords().filter { selection?.contains($0.address) ?? true }
    // Skip unreadable records: their pins are still found in the kernel and in the units' records.
    let records = files.compactMap {
      try? PinRecord(decoding: directory.record(of: $0, in: $1)[...])
    }
    var found = try stopUnits(selection, records.compactMap(\.pin.unit)) + files.map(\.address)
    let group = selection.map { $0 + records.flatMap { $0.hello.addresses.map(\.address) } }
    let removed = try unpin {
      found.append($0)
      return group?.contains($0) ?? true
    }
    for line in removed { logLine(line) }
    for (address, scope) in files { try directory.store(nil, of: address, in: scope) }
    guard let selection else { return }
    let advice = "check the address and --socket"
    let missing = selection.filter { !found.contains($0) }.map(\.description)
    guard missing.isEmpty else {
      throw SystemError(
        message: "this host has no pin of \(missing.joined(separator: ", ")); \(advice)")
    }
    if files.isEmpty { logLine("there is no record of such a pin for \(socket); \(advice)") }
  }

  /// Stops the systemd units of the selected pins, and returns the addresses in their pin records.
  private static func stopUnits(of selection: [IPAddress]?, named: [GuardPin.Unit]) throws
    -> [IPAddress]
  {
    // `named` comes from the unprivileged kvnode, so consider only units that root has allowed.
    let files = try UnitFileAccess.entries(of: SystemdUnitPaths.directory)
    let units = Set(files.compactMap(SystemdUnitPaths.runningUnit))
    var addresses: [IPAddress] = []
    for unit in units.sorted() {
      var seconds = named.first { $0.name == unit }?.stopSeconds
      switch LinuxUnitHost(unit).storedPin() {
      case .present(let record):
        let isSelected = selection?.contains(record.address) ?? true
        seconds = isSelected ? seconds ?? record.hello.lifetimeSeconds : nil
        if isSelected { addresses.append(record.address) }
      case .unreadable: if selection == nil { seconds = seconds ?? .max }
      case .absent: break
      }
      guard let seconds else { continue }
      logLine("stopping \(unit)")
      // The other fields are placeholders: only `lifetimeSeconds`, the stop timeout, is read here.
      try SystemdUnitSupervisor(unit).stopPinnedUnit(
        as: GuardHello(
          cluster: ClusterID(0, epoch: 0), node: NodeID(0),
          addresses: [.init(address: .unspecified(.v4), interface: nil)],
          lifetimeSeconds: GuardHello.lifetime(clamping: UInt64(seconds)), port: 1))
    }
    return addresses
  }
}
