/**
 * Causes the faults of links that a cut cannot express: lost packets, blocked directions, forgotten connections, delay.
 *
 * Rules of nftables drop a packet where it arrives, so its sender gets no error. Hosts have the numbers of the network.
 */
import { RunningTool } from "../../verify/harness/running-tool.js"
import type { NamespaceNetwork } from "../cluster/namespaces.js"
import { clients } from "../../verify/harness/cluster-network.js"
import { expectIsolated } from "../production/isolation.js"
import { runOk, start } from "../work.js"

/** The rule makes the kernel track all connections from their start. */
const emptyTable = `table ip faults {
  chain track { type filter hook input priority 0; ct state new counter; }
  chain arrive { type filter hook input priority 1; }
}`

export class Links {
  readonly #filtered = new Set<number>()

  private constructor(
    private readonly network: NamespaceNetwork,
    private readonly hosts: readonly number[],
  ) {}

  static async open(network: NamespaceNetwork, hosts: readonly number[]): Promise<Links> {
    expectIsolated()
    const links = new Links(network, hosts)
    await Promise.all(hosts.map((host) => links.#run(host, ["nft", emptyTable])))
    return links
  }

  /** Drops all packets between the host and the others. */
  cut(host: number, others: readonly number[]): Promise<void> {
    return this.#between(host, others, (from) => [`${from} drop`])
  }

  lose(host: number, others: readonly number[], percent: number): Promise<void> {
    return this.#between(host, others, (from) => [`${from} numgen random mod 100 < ${percent} drop`])
  }

  /** Like a firewall that has lost its table: the present connections are silent, and new ones work. */
  forget(host: number, others: readonly number[]): Promise<void> {
    return this.#between(host, others, (from) => ["tcp flags & syn == syn ct mark set 1", `${from} ct mark != 1 drop`])
  }

  /** Blocks the connections that `callers` open to `listeners`, old and new. Those of the other direction work. */
  async block(callers: readonly number[], listeners: readonly number[]): Promise<void> {
    const rule = `${this.#from(callers)} ct direction original drop`
    await Promise.all(listeners.map((host) => this.#filter(host, [rule])))
  }

  /** Like a NAT: a connection without a packet for this time is silent from then on. */
  async forgetIdle(seconds: number): Promise<void> {
    const tracking = { loose: 0, be_liberal: 1, timeout_established: seconds }
    const script = Object.entries(tracking).map(([name, value]) => `echo ${value} >nf_conntrack_tcp_${name}`)
    const apply = async (host: number): Promise<void> => {
      await this.#shell(host, ["cd /proc/sys/net/netfilter", ...script])
      await this.#filter(host, ["ct state invalid drop"])
    }
    await Promise.all(this.hosts.map(apply))
  }

  /** Delays all that the node sends, for good. `delayLine` is the compiled `delay-line.c`. */
  async delay(node: number, ms: number, delayLine: string): Promise<void> {
    const [command, ...words] = [...this.network.commandPrefix(node), delayLine, String(ms)]
    await new RunningTool("the delay line", start(command!, words)).printed(/^ready/)
    const others = this.hosts.filter((host) => host !== node)
    await this.#shell(node, [
      "for device in all eth0; do echo 0 >/proc/sys/net/ipv4/conf/$device/rp_filter; done",
      "ip link set delay up",
      ...others.map((host) => `ip route add ${this.#address(host)} dev delay src ${this.#address(node)}`),
    ])
  }

  /** Removes all rules. */
  async heal(): Promise<void> {
    await Promise.all([...this.#filtered].map((host) => this.#run(host, ["nft", "flush chain ip faults arrive"])))
    this.#filtered.clear()
  }

  async #between(host: number, others: readonly number[], rules: (from: string) => string[]): Promise<void> {
    await Promise.all([
      this.#filter(host, rules(this.#from(others))),
      ...others.map((other) => this.#filter(other, rules(this.#from([host])))),
    ])
  }

  #filter(host: number, rules: readonly string[]): Promise<unknown> {
    this.#filtered.add(host)
    return this.#run(host, ["nft", rules.map((rule) => `add rule ip faults arrive ${rule}`).join("\n")])
  }

  #from(hosts: readonly number[]): string {
    return `ip saddr { ${hosts.map((host) => this.#address(host)).join(", ")} } ip protocol tcp`
  }

  #address(host: number): string {
    return this.network.brokerListener(host).bind.host
  }

  #shell(host: number, lines: readonly string[]): Promise<unknown> {
    return this.#run(host, ["sh", "-ec", lines.join("\n")])
  }

  #run(host: number, words: readonly string[]): Promise<unknown> {
    const [command, ...rest] = [...(host === clients ? [] : this.network.commandPrefix(host)), ...words]
    return runOk(command!, rest)
  }
}
