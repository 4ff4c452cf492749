import Glibc

/// Prints a line at once, also into a pipe: trials take long.
func tell(_ line: String) {
  print(line)
  fflush(nil)
}
