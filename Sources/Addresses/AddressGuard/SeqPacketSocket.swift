import CProcess
import Glibc

/// One Unix socket that keeps packets apart (SOCK_SEQPACKET, unix(7)), not blocking.
final class SeqPacketSocket {
  let descriptor: Int32

  init(_ descriptor: Int32) { self.descriptor = descriptor }

  deinit { close(descriptor) }

  /// Listens at a path that only `owner` and root may connect to. A socket that a crash left there
  /// is replaced, one that answers is not.
  static func listen(at path: String, owner: uid_t) throws(SystemError) -> SeqPacketSocket {
    let address = try Self.address(path)
    let probe = try make()
    if address.withSockAddr({ connect(probe.descriptor, $0, $1) }) == 0 {
      throw SystemError(message: "another vipguard is already listening at \(path)")
    }
    unlink(path)
    if let slash = path.lastIndex(of: "/"), slash != path.startIndex {
      // One that is there already is as good; a missing one that cannot be made fails the bind.
      mkdir(String(path[..<slash]), 0o755)
    }
    let listener = try make()
    let mask = umask(0o177)
    let bound = address.withSockAddr { bind(listener.descriptor, $0, $1) }
    umask(mask)
    guard bound == 0 else { throw SystemError("cannot listen at \(path)") }
    guard chown(path, owner, gid_t.max) == 0 else {
      throw SystemError("cannot change the owner of \(path) to user \(owner)")
    }
    guard Glibc.listen(listener.descriptor, Limits.backlog) == 0 else {
      throw SystemError("cannot listen at \(path)")
    }
    return listener
  }

  struct PeerCredentials {
    let process: pid_t
    let user: uid_t
  }

  /// The next pending connection, if any.
  func accept() -> (SeqPacketSocket, PeerCredentials)? {
    let descriptor = Glibc.accept(self.descriptor, nil, nil)
    guard descriptor >= 0 else { return nil }
    // A peer without credentials keeps an invalid user ID and is rejected.
    var (process, user) = (pid_t(0), uid_t.max)
    _ = process_peer_of(descriptor, &process, &user)
    return (SeqPacketSocket(descriptor), PeerCredentials(process: process, user: user))
  }

  enum ReceiveResult {
    /// With the sockets that came along.
    case packet(ArraySlice<UInt8>, [PassedSocket])
    case wouldBlock
    case closed
  }

  /// The next packet, into `buffer`; one that is longer than that counts as the end.
  func receive(into buffer: inout [UInt8]) -> ReceiveResult {
    let capacity = buffer.count
    var passed = [Int32](repeating: -1, count: Int(process_passed_most))
    var found: Int32 = 0
    let count = process_receive_passed(descriptor, &buffer, capacity, &passed, &found)
    let sockets = passed.prefix(Int(found)).map { PassedSocket($0) }
    if count > 0, count <= capacity { return .packet(buffer[..<count], sockets) }
    return count == -Int(EAGAIN) || count == -Int(EINTR) ? .wouldBlock : .closed
  }

  /// Sends one packet whole; false when the other end is gone or takes nothing.
  func send(_ packet: [UInt8]) -> Bool {
    let flags = Int32(MSG_NOSIGNAL | MSG_DONTWAIT)
    return Glibc.send(descriptor, packet, packet.count, flags) == packet.count
  }

  private static func make() throws(SystemError) -> SeqPacketSocket {
    let kind = SOCK_SEQPACKET.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue
    let descriptor = socket(AF_UNIX, Int32(kind), 0)
    guard descriptor >= 0 else { throw SystemError("socket(AF_UNIX)") }
    return SeqPacketSocket(descriptor)
  }

  private struct Address {
    var value = sockaddr_un()

    func withSockAddr(_ body: (UnsafePointer<sockaddr>, socklen_t) -> Int32) -> Int32 {
      withUnsafePointer(to: value) { pointer in
        pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
          body($0, socklen_t(MemoryLayout<sockaddr_un>.size))
        }
      }
    }
  }

  private static func address(_ path: String) throws(SystemError) -> Address {
    var address = Address()
    address.value.sun_family = sa_family_t(AF_UNIX)
    let bytes = Array(path.utf8)
    let capacity = MemoryLayout.size(ofValue: address.value.sun_path)
    guard !bytes.isEmpty, bytes.count < capacity else {
      throw SystemError(message: "\(path): a socket path must have 1 to \(capacity - 1) bytes")
    }
    withUnsafeMutableBytes(of: &address.value.sun_path) { $0.copyBytes(from: bytes) }
    return address
  }
}
