/** Answers the DNS queries of all programs of an isolated site, after a delay that can change. */
import { createSocket } from "node:dgram"
import { once } from "node:events"
import { writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { expectIsolated } from "../production/isolation.js"

const port = 53
const headerBytes = 12
const addressType = 1
const timeToLiveSeconds = 30

export class NameServer {
  delayMs = 0

  /** `addresses` has the IPv4 address of each name. */
  constructor(private readonly addresses: ReadonlyMap<string, string>) {}

  async listen(host: string): Promise<void> {
    expectIsolated()
    const socket = createSocket("udp4").bind(port, host)
    socket.on("message", (query, from) =>
      setTimeout(() => socket.send(this.#answer(query), from.port, from.address), this.delayMs),
    )
    await once(socket, "listening")
    writeFileSync(join(tmpdir(), "resolv.conf"), `nameserver ${host}\n`)
    writeFileSync(join(tmpdir(), "nsswitch.conf"), "hosts: files dns\n")
  }

  /** Source: RFC 1035, section 4.1. */
  #answer(query: Buffer): Buffer {
    const labels: string[] = []
    let at = headerBytes
    for (; query[at]! > 0; at += query[at]! + 1) labels.push(query.toString("latin1", at + 1, at + 1 + query[at]!))
    const address = query.readUInt16BE(at + 1) === addressType ? this.addresses.get(labels.join(".")) : undefined
    const header = [query[0]!, query[1]!, 0x81, 0x80, 0, 1, 0, address === undefined ? 0 : 1, 0, 0, 0, 0]
    const question = query.subarray(headerBytes, at + 5)
    const record = [0xc0, headerBytes, 0, addressType, 0, 1, 0, 0, 0, timeToLiveSeconds, 0, 4]
    const answer = address === undefined ? [] : [...record, ...address.split(".").map(Number)]
    return Buffer.from([...header, ...question, ...answer])
  }
}
