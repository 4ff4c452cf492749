internal import Glibc
internal import SystemPackage

/// Finds the programs that kvctl starts.
enum Executable {
  /// The program called `name` beside this one, else the first in PATH.
  static func find(_ name: String) throws(CommandFailure) -> String {
    var buffer = [UInt8](repeating: 0, count: Int(PATH_MAX))
    let length = readlink("/proc/self/exe", &buffer, buffer.count)
    var folders: [String] = []
    if length > 0 {
      let own = FilePath(String(decoding: buffer[..<length], as: UTF8.self))
      folders.append(own.removingLastComponent().string)
    }
    if let path = getenv("PATH") {
      folders += String(cString: path).split(separator: ":").map(String.init)
    }
    for folder in folders where access("\(folder)/\(name)", X_OK) == 0 {
      return "\(folder)/\(name)"
    }
    throw CommandFailure(
      "\(name) not found in kvctl's directory or in PATH; specify its path with --\(name)")
  }
}
