internal import Glibc
internal import SystemPackage

/// Checks that root can trust a file not to have been written by an unprivileged user.
package enum PathPermissions {
  /// The file or parent directory through which `user` may be able to change `path`, if any. Write
  /// permission for any group counts, because that bit is also the mask of an ACL.
  package static func componentWritable(by user: UInt32, in path: String) -> String? {
    let absolute = FilePath(resolved(".") ?? "/").pushing(FilePath(path)).string
    let components = ancestors(of: absolute).compactMap(resolved).flatMap(ancestors)
    return components.first { component in
      var status = stat()
      guard stat(component, &status) == 0, status.st_uid != user else { return true }
      let isSticky = status.st_mode & (S_IFMT | S_ISVTX) == S_IFDIR | S_ISVTX
      return status.st_mode & (S_IWGRP | S_IWOTH) != 0 && !isSticky
    }
  }

  private static func ancestors(of path: String) -> [String] {
    sequence(first: FilePath(path)) { $0.components.isEmpty ? nil : $0.removingLastComponent() }
      .map(\.string)
  }

  private static func resolved(_ path: String) -> String? {
    guard let real = realpath(path, nil) else { return nil }
    defer { free(real) }
    return String(cString: real)
  }
}
