import Glibc

/// The files that the test process has open.
public enum OpenFiles {
  /// How many descriptors refer to `path`. Tests that run in parallel hold hundreds of others, so
  /// their numbers have no useful bound.
  public static func descriptorCount(of path: String) -> Int {
    var links = glob_t()
    precondition(glob("/proc/self/fd/*", 0, nil, &links) == 0, "cannot list /proc/self/fd")
    defer { globfree(&links) }
    return (0..<Int(links.gl_pathc)).count { index in
      guard let link = links.gl_pathv[index] else { return false }
      var target = [CChar](repeating: 0, count: Int(PATH_MAX))
      let length = readlink(link, &target, target.count)
      return target.prefix(max(length, 0)).elementsEqual(path.utf8CString.dropLast())
    }
  }
}
