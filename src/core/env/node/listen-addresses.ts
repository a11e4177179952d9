/**
 * Listens at all addresses of a host name on this machine, with the same port.
 *
 * Node uses only the first address in the system's order. On many machines this is `::1` for localhost, but Java
 * clients connect to the IPv4 address.
 */
import { lookup } from "node:dns/promises"
import { isIP } from "node:net"

/** A port that is free at one address may be in use at another. */
const freePortTriesMax = 10
/** The machine does not have this address, or no IPv6. */
const missing = new Set(["EADDRNOTAVAIL", "EAFNOSUPPORT"])

interface Listening {
  readonly port: number
  close(): unknown
}

/**
 * IPv4 addresses come first. A host that cannot be resolved is returned unchanged, and listening there results in the
 * system's error.
 */
async function addressesOf(host: string): Promise<readonly string[]> {
  if (host === "" || isIP(host.replace(/%.*$/, "")) !== 0) return [host]
  // This holds regardless of the system's files (RFC 6761).
  if (host.toLowerCase() === "localhost") return ["127.0.0.1", "::1"]
  const found = await lookup(host, { all: true }).catch(() => [])
  const sorted = found.sort((a, b) => a.family - b.family).map(({ address }) => address)
  return sorted.length === 0 ? [host] : [...new Set(sorted)]
}

/**
 * Calls `listen` for each address with `port`. If `port` is 0, all addresses use the port that the first one got.
 * Resolves with at least one listener. Rejects with the system's error, and then closes all listeners.
 */
export async function listenAtEach<T extends Listening>(
  host: string,
  port: number,
  listen: (address: string, port: number) => Promise<T>,
): Promise<readonly T[]> {
  const addresses = await addressesOf(host)
  for (let tries = 1; ; tries++) {
    const open: T[] = []
    let problem: unknown
    for (const address of addresses) {
      try {
        open.push(await listen(address, open[0]?.port ?? port))
      } catch (error) {
        problem = error
        if (!missing.has((error as NodeJS.ErrnoException).code ?? "")) break
      }
    }
    const { code } = (problem ?? {}) as NodeJS.ErrnoException
    if (open.length > 0 && (problem === undefined || missing.has(code ?? ""))) return open
    for (const each of open) each.close()
    if (port !== 0 || code !== "EADDRINUSE" || tries === freePortTriesMax) throw problem
  }
}
