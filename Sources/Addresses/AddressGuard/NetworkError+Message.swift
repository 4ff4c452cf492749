import Glibc
import LinuxNetwork

extension NetworkError {
  /// The cause and the remedy, for the operator.
  var message: String {
    switch self {
    case .noSuchInterface(let name):
      "interface \(name) does not exist (this host has \(Self.interfaces)); check whether it "
        + "was renamed or is created later during boot"
    case .notEthernet(let name):
      "\(name) is not an Ethernet interface, so the address cannot be announced"
    case .notPermitted(let operation):
      "no permission to \(operation); start vipguard as root or through its systemd unit"
    case .unsupported(let feature): "this kernel cannot \(feature)"
    case .addressTaken(let interface):
      "the address is already configured on \(Self.name(of: interface)) outside Quoin; "
        + "remove it there, or choose another address"
    case .refused(let operation, let code):
      "failed to \(operation): \(String(cString: strerror(code)))"
    case .invalidResponse(let operation): "failed to \(operation): invalid response from the kernel"
    }
  }

  private static var interfaces: String {
    guard let list = if_nameindex() else { return "none" }
    defer { if_freenameindex(list) }
    var names: [String] = []
    var next = list
    // List at most eight interface names, to keep the error message short.
    while names.count < 8, next.pointee.if_index != 0, let name = next.pointee.if_name {
      names.append(String(cString: name))
      next += 1
    }
    return names.joined(separator: ", ")
  }

  private static func name(of interface: Int32) -> String {
    var name = [CChar](repeating: 0, count: Int(IF_NAMESIZE))
    guard if_indextoname(UInt32(interface), &name) != nil else { return "interface \(interface)" }
    return String(decoding: name.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
  }
}
