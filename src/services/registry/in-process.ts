/** Connects a registry client to the routes of a registry in the same process. */
import { RegistryClient } from "../../client/schema/registry-client.js"
import { registryHeaders } from "../../client/schema/transport.js"
import { type Mount, targetOf } from "../../core/http/mount.js"

export const clientOf = (api: Pick<Mount, "answer">): RegistryClient =>
  new RegistryClient((method, path, body = "") =>
    api.answer({
      method,
      ...targetOf(path),
      address: "",
      header: (name) => registryHeaders[name],
      body: async () => Buffer.from(body),
    }),
  )
