/** `ottla profile set`, `list`, `use` and `delete`. No command prints a secret. */
import { resolve } from "node:path"
import { parseBootstrap } from "../../../client/options/options.js"
import { registryAddresses } from "../../../client/schema/transport.js"
import { bootstrapOf, clientOptionsFor } from "../../command/connection/connection.js"
import {
  defaultProfile,
  deleteProfile,
  profileNames,
  profilePath,
  readProfile,
  setDefaultProfile,
  writeProfile,
} from "../../command/connection/profiles.js"
import { protocolOf } from "../../command/connection/security-properties.js"
import { UsageError } from "../../command/errors.js"
import type { OutputForm } from "../forms.js"
import type { Io } from "../../command/io.js"
import { propertiesFile, withProvided } from "../../command/connection/client-properties.js"
import { printLines, printListing } from "../output.js"
import { registryProperty } from "../../command/connection/registry.js"
import { commandEnv, runToExitCode } from "../../command/session.js"

export interface SetFlags {
  readonly bootstrapServer?: string
  readonly commandConfig?: string
  readonly registry?: string
}

export const set = (io: Io, { bootstrapServer, commandConfig, registry }: SetFlags, name: string): Promise<number> =>
  runToExitCode(io, async () => {
    const keepsOthers = commandConfig === undefined && profileNames(io).includes(name)
    const properties = keepsOthers ? readProfile(io, name) : propertiesFile(commandConfig)
    const bootstrap = bootstrapServer ?? bootstrapOf(properties)
    if (bootstrap === undefined)
      throw new UsageError("a profile needs --bootstrap-server, or --command-config with bootstrap.servers")
    properties.set("bootstrap.servers", bootstrap)
    if (registry !== undefined) {
      registryAddresses(registry)
      properties.set(registryProperty, registry)
    }
    // The profile keeps the variables, because their values can be secret.
    const provided = withProvided(io, properties)
    parseBootstrap(bootstrapOf(provided) ?? "")
    await clientOptionsFor(io, commandEnv(io), { properties: provided })
    // A profile is used from any directory.
    for (const [key, value] of properties)
      if (
        /^(schema\.registry\.)?ssl\..*\.location$/.test(key) &&
        provided.get(key) === value &&
        !["", "probe"].includes(value.trim())
      )
        properties.set(key, resolve(value.trim()))
    writeProfile(io, name, properties)
    printLines(io, [`profile ${name} is in ${profilePath(io, name)}`])
    return undefined
  })

export const list = (io: Io, { output }: { readonly output: OutputForm }): Promise<number> =>
  runToExitCode(io, async () => {
    const chosen = defaultProfile(io)
    const rows = profileNames(io).map((name) => {
      const properties = readProfile(io, name)
      const bootstrap = bootstrapOf(properties) ?? null
      return {
        name,
        isDefault: name === chosen,
        bootstrap,
        protocol: protocolOf(properties),
        path: profilePath(io, name),
      }
    })
    printListing(
      io,
      {
        rows,
        columns: [
          { head: "PROFILE", of: ({ name, isDefault }) => (isDefault ? `${name} (default)` : name) },
          { head: "BROKERS", of: ({ bootstrap }) => bootstrap ?? "-" },
          { head: "PROTOCOL", of: ({ protocol }) => protocol },
          { head: "FILE", of: ({ path }) => path },
        ],
        nameOf: ({ name }) => name,
        none: "there are no profiles",
      },
      output,
    )
    return undefined
  })

export const use = (io: Io, { none }: { readonly none: boolean }, name?: string): Promise<number> =>
  runToExitCode(io, async () => {
    if (none === (name !== undefined)) throw new UsageError("give either the name of a profile or --none")
    setDefaultProfile(io, name)
    printLines(io, [name === undefined ? "no profile is the default" : `profile ${name} is the default`])
    return undefined
  })

export const remove = (io: Io, _flags: Record<never, never>, name: string): Promise<number> =>
  runToExitCode(io, async () => {
    deleteProfile(io, name)
    printLines(io, [`deleted profile ${name}`])
    return undefined
  })
