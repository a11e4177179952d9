/**
 * Runs every node in its own network namespace. All namespaces are connected to one bridge.
 *
 * Creates and removes the namespaces, the virtual cables and the bridge. To cut a link, it sets a wrong hardware
 * address for the receiver on the sending node: packets are sent but never arrive.
 */
import { spawnSync } from "node:child_process"
import { atEnd, onPath, runOk } from "../work.js"
import type { ClusterNetwork, Listener } from "../../verify/harness/cluster-network.js"

const brokerPort = 9092
const controllerPort = 9093
const hubHost = 254
/** A locally administered hardware address that no device uses. */
const unusedAddress = "02:00:00:00:00:00"

/** Returns undefined if network namespaces can be used, otherwise the reason why not. */
export function namespacesArePossible(): string | undefined {
  if (process.platform !== "linux") return "not Linux"
  if (process.getuid?.() !== 0) return "not root"
  if (!onPath("ip")) return "ip is missing"
  const name = `ottla-${process.pid}-probe`
  const added = spawnSync("ip", ["netns", "add", name], { encoding: "utf8" })
  if (added.status !== 0) return added.stderr.trim()
  const cable = spawnSync("ip", ["-n", name, "link", "add", "probe", "type", "veth"], { encoding: "utf8" })
  spawnSync("ip", ["netns", "del", name])
  return cable.status === 0 ? undefined : cable.stderr.trim()
}

export class NamespaceNetwork implements ClusterNetwork {
  readonly kind = "network namespaces"
  readonly #bridge = `ob${process.pid}`
  /** A subnet of 10.0.0.0/8 that depends on the process id, so that several test runs do not conflict. */
  readonly #net = `10.${64 + ((process.pid >> 8) & 0x7f)}.${process.pid & 0xff}`
  readonly #close: () => void
  /** The last part of each address that `renumber` has given. */
  readonly #numbers = new Map<number, number>()

  private constructor(private readonly nodes: number) {
    this.#close = atEnd(() => this.#takeDown())
  }

  static async open(nodes: number): Promise<NamespaceNetwork> {
    const network = new NamespaceNetwork(nodes)
    const bridge = network.#bridge
    await runOk("ip", ["link", "add", bridge, "type", "bridge"])
    await runOk("ip", ["addr", "add", `${network.#net}.${hubHost}/24`, "dev", bridge])
    await runOk("ip", ["link", "set", bridge, "up"])
    for (let node = 1; node <= nodes; node++) {
      const [name, cable] = [network.#name(node), `${bridge}n${node}`]
      await runOk("ip", ["netns", "add", name])
      await runOk("ip", ["link", "add", cable, "type", "veth", "peer", "name", "eth0", "netns", name])
      await runOk("ip", ["link", "set", cable, "master", bridge, "up"])
      await runOk("ip", ["-n", name, "addr", "add", `${network.#host(node)}/24`, "dev", "eth0"])
      await runOk("ip", ["-n", name, "link", "set", "eth0", "up"])
      await runOk("ip", ["-n", name, "link", "set", "lo", "up"])
    }
    return network
  }

  #name(node: number): string {
    return `ottla-${process.pid}-${node}`
  }

  #host(node: number): string {
    return `${this.#net}.${node === 0 ? hubHost : (this.#numbers.get(node) ?? node)}`
  }

  #listener(node: number, port: number): Listener {
    const address = { host: this.#host(node), port }
    return { bind: address, advertised: address }
  }

  brokerListener(node: number): Listener {
    return this.#listener(node, brokerPort)
  }

  controllerListener(node: number): Listener {
    return this.#listener(node, controllerPort)
  }

  commandPrefix(node: number): readonly string[] {
    return ["ip", "netns", "exec", this.#name(node)]
  }

  #where(node: number): { readonly namespace: readonly string[]; readonly device: string } {
    return node === 0
      ? { namespace: [], device: this.#bridge }
      : { namespace: ["-n", this.#name(node)], device: "eth0" }
  }

  async cut(from: number, to: number): Promise<void> {
    const { namespace, device } = this.#where(from)
    const neighbour = ["neigh", "replace", this.#host(to), "lladdr", unusedAddress, "nud", "permanent", "dev", device]
    await runOk("ip", [...namespace, ...neighbour])
  }

  /** Gives the node an address that no node has had. After `meanwhile`, nothing responds at its old one. */
  async renumber(node: number, meanwhile: () => Promise<void>): Promise<void> {
    const change = (verb: string, host: string): Promise<string> =>
      runOk("ip", ["-n", this.#name(node), "addr", verb, `${host}/24`, "dev", "eth0"])
    const old = this.#host(node)
    this.#numbers.set(node, Math.max(this.nodes, ...this.#numbers.values()) + 1)
    // Otherwise the new address would be removed with the old one.
    const promote = "echo 1 >/proc/sys/net/ipv4/conf/eth0/promote_secondaries"
    await runOk("ip", ["netns", "exec", this.#name(node), "sh", "-c", promote])
    await change("add", this.#host(node))
    await meanwhile()
    await change("del", old)
  }

  async delay(): Promise<void> {
    throw new Error("delays need a proxy: --network proxies")
  }

  async heal(): Promise<void> {
    for (let from = 0; from <= this.nodes; from++) {
      const { namespace, device } = this.#where(from)
      // Also removes entries that were learned during the cut, for example a failed lookup.
      for (const kind of ["permanent", "all"]) {
        await runOk("ip", [...namespace, "neigh", "flush", "dev", device, ...(kind === "all" ? [] : ["nud", kind])])
      }
    }
  }

  async close(): Promise<void> {
    this.#close()
  }

  #takeDown(): void {
    for (let node = 1; node <= this.nodes; node++) spawnSync("ip", ["netns", "del", this.#name(node)])
    spawnSync("ip", ["link", "del", this.#bridge])
  }
}
