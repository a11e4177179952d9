/** Writes `ottla schema` commands. They need the address of the registry, not that of a broker. */
import { commandLine, type Words } from "../../../shared/shell.js"
import { useAccess } from "../../kit/access.js"

const defaultAddress = /^http:\/\/(?:127\.0\.0\.1|localhost):8082$/

/** Like `useOttla`. If the registry is not on the port of the console, OTTLA_REGISTRY or a profile must name it. */
export function useSchemaCommand(): (verb: string, names: readonly string[], flags?: Words) => string {
  const own = location.origin + location.pathname.replace(/\/$/, "")
  const address = useAccess().hasHttpApi && !defaultAddress.test(own) && ["--registry", own]
  return (verb, names, flags = []) =>
    names.some((name) => /^-./s.test(name))
      ? commandLine(["ottla", "schema", verb, flags, address, "--", names])
      : commandLine(["ottla", "schema", verb, names, flags, address])
}
