import AddressGuard
import CBuildInfo
import Glibc

/// `vipguard` holds virtual IPs for a kvnode and releases them if it stops renewing. Exits 0 after
/// a clean stop, 2 on a usage error, and 1 on any other failure, in which case the kernel expires
/// the addresses.
@main
enum VIPGuard {
  static func main() {
    let flags: CommandLineOptions
    do throws(SystemError) {
      flags = try CommandLineOptions(CommandLine.arguments)
    } catch {
      GuardLog.terminate(2, "\(error)")
    }
    do {
      switch flags.mode {
      case .help: print(CommandLineOptions.usage)
      case .version: print("vipguard " + String(cString: build_version()))
      case .hold(let unit): try ManagedUnitSupervisor(unit).run()
      case .clean(let addresses): try GuardService.clean(addresses)
      case .serve(let socket, let user, let networks):
        try GuardService.serve(
          at: socket, user: user, networks: networks, enforcesLeases: !flags.isNegativeControl)
      }
    } catch {
      GuardLog.terminate(1, "\(error)")
    }
    GuardLog.finish()
  }
}
