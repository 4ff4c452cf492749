package import AdminSupport
package import BinaryCodec
internal import ClientProtocol
internal import Credentials
internal import DurableFiles
internal import Glibc

/// The generated password of root, in a file beside the nodes' directories.
package struct RootPassword {
  static let name = "root-password"
  /// Holds the password of a cluster that is being created, so that no cluster exists without it.
  private static let stagedName = name + ".new"

  package let file: String
  private let stagedFile: String

  package init(in directory: String) {
    (file, stagedFile) = ("\(directory)/\(Self.name)", "\(directory)/\(Self.stagedName)")
  }

  /// Whether the directory entry is what an interrupted write has left behind.
  static func isLeftover(_ entry: String) -> Bool {
    [stagedName, stagedName + DurableFile.partialSuffix, name + DurableFile.partialSuffix]
      .contains(entry)
  }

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
    return Command(.auth(changes)).encoded()[...]
  }

  /// Writes the password file, replacing any existing one.
  package func replace(with password: String) throws(CommandFailure) {
    do { try Self.write(password, to: file) } catch {
      throw CommandFailure("root's new password is lost: \(error)")
    }
  }

  /// Stores the password for `activate`. Nil discards that of an earlier attempt.
  func stage(_ password: String?) throws(CommandFailure) {
    do throws(DurableFileError) {
      try DurableFile.remove(stagedFile)
      if let password { try Self.write(password, to: stagedFile) }
    } catch {
      throw CommandFailure(error.description)
    }
  }

  /// Does nothing unless a password is staged.
  func activate() throws(DurableFileError) { try DurableFile.move(stagedFile, to: file) }

  private static func write(_ password: String, to path: String) throws(DurableFileError) {
    try DurableFile.write("\(password)\n".utf8, to: path, mode: 0o600, owner: .process)
  }

  /// Lines to print after the cluster is created or started.
  package var hint: [String] {
    guard exists else { return [] }
    return ["authentication is enabled; the password of root is in \(file)", ""]
  }
}
