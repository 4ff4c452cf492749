package import AdminSupport
package import BinaryCodec
internal import ClientProtocol
internal import Credentials
internal import Glibc
internal import SystemPackage

/// The generated password of root, in a file beside the nodes' directories.
package struct RootPassword {
  static let name = "root-password"

  package let file: String

  package init(in directory: String) { file = "\(directory)/\(Self.name)" }

  package var exists: Bool { access(file, F_OK) == 0 }

  /// Generates a password with 120 bits of entropy, avoiding characters that look alike.
  package static func generate() -> String {
    let letters = Array("abcdefghijkmnpqrstuvwxyz23456789")
    return String((0..<24).map { _ in letters[Int.random(in: 0..<32)] })
  }

  /// Returns the encoded log command that creates the root user and enables authentication.
  package static func enablingCommand(_ password: String) throws(CommandFailure) -> Bytes {
    guard let record = PasswordRecord.make(Bytes(password.utf8)) else {
      throw CommandFailure("cannot hash the root password: 16 MiB of free memory is required")
    }
    let changes: [AuthChange] = [
      .addUser("root", password: record), .grant(role: "root", to: "root"), .enable,
    ]
    return Command(.rights(changes)).encoded()[...]
  }

  /// Writes the password file, replacing any existing one.
  package func replace(with password: String) throws(CommandFailure) {
    unlink(file)
    try write(password)
  }

  func write(_ password: String) throws(CommandFailure) {
    do {
      let descriptor = try FileDescriptor.open(
        file, .writeOnly, options: [.create, .exclusiveCreate, .closeOnExec],
        permissions: .ownerReadWrite)
      try descriptor.closeAfter {
        try descriptor.writeAll("\(password)\n".utf8)
        guard fsync(descriptor.rawValue) == 0 else { throw Errno(rawValue: errno) }
      }
    } catch {
      throw CommandFailure(
        "the cluster was created, but root's password is lost: cannot write \(file): \(error)")
    }
  }

  /// Lines to print after the cluster is created or started.
  package var hint: [String] {
    guard exists else { return [] }
    return ["authentication is enabled; the password of root is in \(file)", ""]
  }
}
