import AddressGuard
import CBuildInfo
import Glibc

/// `vipguard` holds virtual IPs on behalf of a kvnode, and releases them if the kvnode stops
/// renewing its lease. It exits with 0 after a clean stop, 2 on a usage error, and 1 on any other
/// failure. After a failure, the kernel removes the addresses when their lifetimes expire.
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
      case .hold(let unit): try SystemdUnitSupervisor(unit).run()
      case .filterRouting(let filter): try RoutingFilterDaemon.run(filter)
      case .clean(let addresses): try AddressGuardDaemon.clean(addresses)
      case .unpin(let addresses, let socket): try PinRemover.run(addresses, socket: socket)
      case .serve(let socket, let settings):
        try AddressGuardDaemon.serve(at: socket, settings: settings)
      }
    } catch {
      GuardLog.terminate(1, "\(error)")
    }
    GuardLog.finish()
  }
}
