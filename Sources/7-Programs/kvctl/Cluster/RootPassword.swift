internal import BinaryCodec
internal import ClientProtocol
internal import Credentials
internal import Glibc

/// The password of root in a cluster that is closed from its beginning: a file beside the nodes.
struct RootPassword {
  static let name = "root-password"

  private let file: String

  init(in directory: String) { file = "\(directory)/\(Self.name)" }

  var exists: Bool { access(file, F_OK) == 0 }

  /// 120 bits, in letters and digits that look like no other.
  static func draw() -> String {
    let letters = Array("abcdefghijkmnpqrstuvwxyz23456789")
    return String((0..<24).map { _ in letters[Int.random(in: 0..<32)] })
  }

  /// The command after which users must sign in.
  static func closing(_ password: String) throws(CommandFailure) -> Bytes {
    guard let record = PasswordRecord.make(Bytes(password.utf8)) else {
      throw CommandFailure("cannot hash the password of root: that takes 16 MiB of memory")
    }
    let changes: [RightsChange] = [
      .addUser("root", password: record), .grant(role: "root", to: "root"), .enable,
    ]
    return Command(.rights(changes)).encoded()[...]
  }

  func write(_ password: String) throws(CommandFailure) {
    do {
      try SecretFile.write(password + "\n", to: file)
    } catch {
      throw CommandFailure("the cluster was made, but root's password is lost: \(error)")
    }
  }

  /// Lines for whoever has just made or started the cluster.
  var hint: [String] {
    guard exists else { return [] }
    return ["users must sign in; the password of root is in \(file)", ""]
  }
}
