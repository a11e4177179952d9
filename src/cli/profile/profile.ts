/** `ottla profile set`, `list`, `use` and `delete`. No command prints a secret. */
import { resolve } from "node:path"
import { parseBootstrap } from "../../client/options.js"
import { registryAddresses } from "../../client/schema/transport.js"
import { bootstrapOf, clientOptionsFor } from "../connection/connection.js"
import {
  defaultProfile,
  deleteProfile,
  profileNames,
  profilePath,
  readProfile,
  setDefaultProfile,
  writeProfile,
} from "../connection/profiles.js"
import { protocolOf } from "../connection/security-properties.js"
import { UsageError } from "../errors.js"
import type { OutputForm } from "../forms.js"
import { propertiesFile, withProvided } from "../kafka/client-properties.js"
import { printLines, printListing } from "../output.js"
import { registryProperty } from "../schema/registry.js"
import { commandEnv, runToExitCode } from "../session.js"

export interface SetFlags {
  readonly bootstrapServer?: string
  readonly commandConfig?: string
  readonly registry?: string
}

export const set = ({ bootstrapServer, commandConfig, registry }: SetFlags, name: string): Promise<void> =>
  runToExitCode(async () => {
    const keepsOthers = commandConfig === undefined && profileNames().includes(name)
    const properties = keepsOthers ? readProfile(name) : propertiesFile(commandConfig)
    const bootstrap = bootstrapServer ?? bootstrapOf(properties)
    if (bootstrap === undefined)
      throw new UsageError("a profile needs --bootstrap-server, or --command-config with bootstrap.servers")
    properties.set("bootstrap.servers", bootstrap)
    if (registry !== undefined) {
      registryAddresses(registry)
      properties.set(registryProperty, registry)
    }
    // The profile keeps the variables, because their values can be secret.
    const provided = withProvided(properties)
    parseBootstrap(bootstrapOf(provided) ?? "")
    await clientOptionsFor(commandEnv(), { properties: provided })
    // A profile is used from any directory.
    for (const [key, value] of properties)
      if (
        /^(schema\.registry\.)?ssl\..*\.location$/.test(key) &&
        provided.get(key) === value &&
        !["", "probe"].includes(value.trim())
      )
        properties.set(key, resolve(value.trim()))
    writeProfile(name, properties)
    printLines([`profile ${name} is in ${profilePath(name)}`])
    return undefined
  })

export const list = ({ output }: { readonly output: OutputForm }): Promise<void> =>
  runToExitCode(async () => {
    const chosen = defaultProfile()
    const rows = profileNames().map((name) => {
      const properties = readProfile(name)
      const bootstrap = bootstrapOf(properties) ?? null
      return { name, isDefault: name === chosen, bootstrap, protocol: protocolOf(properties), path: profilePath(name) }
    })
    printListing(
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

export const use = ({ none }: { readonly none: boolean }, name?: string): Promise<void> =>
  runToExitCode(async () => {
    if (none === (name !== undefined)) throw new UsageError("give either the name of a profile or --none")
    setDefaultProfile(name)
    printLines([name === undefined ? "no profile is the default" : `profile ${name} is the default`])
    return undefined
  })

export const remove = (_flags: Record<never, never>, name: string): Promise<void> =>
  runToExitCode(async () => {
    deleteProfile(name)
    printLines([`deleted profile ${name}`])
    return undefined
  })
