import AddressGuard
import CBuildInfo
import Glibc

/// `vipguard`: holds the virtual IP for a kvnode, and lets it go when that falls silent. Exits 0
/// after a clean stop, 2 when its command line is unusable, 1 when it cannot start or go on; what
/// it held then ends by the kernel's own deadlines.
@main
enum VIPGuard {
  static func main() {
    let flags: Flags
    do throws(SystemFault) {
      flags = try Flags(CommandLine.arguments)
    } catch {
      Voice.end(2, "\(error)")
    }
    do {
      switch flags.task {
      case .help: print(Flags.usage)
      case .version: print("vipguard " + String(cString: build_version()))
      case .hold(let unit): try UnitHolder(unit).run()
      case .clean(let addresses): try GuardService.clean(addresses)
      case .serve(let socket, let user, let networks):
        try GuardService.serve(
          at: socket, user: user, networks: networks, isHonest: !flags.isNegativeControl)
      }
    } catch {
      Voice.end(1, "\(error)")
    }
    Voice.finish()
  }
}
