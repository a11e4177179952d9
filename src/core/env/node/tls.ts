/** Implements `Tls` (`../tls.ts`). The code is loaded on first use, because `node:tls` increases the start-up time. */
import type { Tls } from "../tls.js"

export const nodeTls: Tls = {
  async context(material, isServer) {
    // Its servers can lose the last bytes of a connection, and cannot verify the certificates of clients.
    if (isServer && "deno" in process.versions) throw new Error("Deno cannot serve TLS reliably; use Node.js")
    const { NodeTlsContext } = await import("./tls-context.js")
    return new NodeTlsContext(material)
  },
}
