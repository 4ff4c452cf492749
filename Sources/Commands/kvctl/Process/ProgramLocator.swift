internal import Glibc
internal import SystemPackage

/// Finds the programs that kvctl starts.
enum ProgramLocator {
  /// Finds the program `name` in kvctl's directory, or else in PATH.
  static func find(_ name: String) throws(CommandFailure) -> String {
    var buffer = [UInt8](repeating: 0, count: Int(PATH_MAX))
    let length = readlink("/proc/self/exe", &buffer, buffer.count)
    var directories: [String] = []
    if length > 0 {
      let own = FilePath(String(decoding: buffer[..<length], as: UTF8.self))
      directories.append(own.removingLastComponent().string)
    }
    if let path = getenv("PATH") {
      directories += String(cString: path).split(separator: ":").map(String.init)
    }
    for directory in directories where access("\(directory)/\(name)", X_OK) == 0 {
      return "\(directory)/\(name)"
    }
    throw CommandFailure(
      "\(name) not found in kvctl's directory or in PATH; specify its path with --\(name)")
  }
}
