/** Implements `Tls` (`../tls.ts`). The code is loaded on first use, because `node:tls` increases the start-up time. */
import type { Tls } from "../tls.js"

export const nodeTls: Tls = {
  async context(material) {
    const { NodeTlsContext } = await import("./tls-context.js")
    return new NodeTlsContext(material)
  },
}
