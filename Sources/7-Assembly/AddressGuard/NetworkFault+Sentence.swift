import Glibc
import LinuxNetwork

extension NetworkFault {
  /// What is wrong and what to do.
  var sentence: String {
    switch self {
    case .noSuchInterface(let name):
      "no interface is called \(name) on this host, which has \(Self.interfaces): was it renamed, "
        + "or does it come late?"
    case .notEthernet(let name): "\(name) is no Ethernet, and nobody could be told of the address"
    case .notPermitted(let operation):
      "this process may not \(operation): start vipguard as root, or by its systemd unit"
    case .unsupported(let what): "this kernel cannot \(what)"
    case .addressTaken(let interface):
      "it is configured on \(Self.name(of: interface)) already, by somebody else: remove it "
        + "there, or choose another address"
    case .refused(let operation, let code):
      "the kernel refuses to \(operation): \(String(cString: strerror(code)))"
    case .unreadable(let operation): "could not \(operation): the kernel's answer makes no sense"
    }
  }

  private static var interfaces: String {
    guard let list = if_nameindex() else { return "none" }
    defer { if_freenameindex(list) }
    var names: [String] = []
    var next = list
    // More would fill the line.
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
