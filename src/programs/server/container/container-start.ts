/** `ottla server container`: runs a node with the settings from the variables and files of a container. */
import { accessSync, constants, existsSync, readFileSync } from "node:fs"
import { decodeText } from "../../../core/base/text-encoding.js"
import { formatProperties } from "../../../core/config/properties.js"
import { createLogger } from "../../../core/env/node/logger.js"
import { exitCodes, UsageError } from "../../command/errors.js"
import { parseOverrides } from "../server-settings.js"
import { type StartOptions, startServer } from "../server-start.js"
import { imageSettings } from "./image-settings.js"

const mountedFile = "/mnt/shared/config/server.properties"
/** Testcontainers and scripts for apache/kafka wait for these words of Kafka's log. */
const kafkaReadyLine = "Transitioning from RECOVERY to RUNNING"

function read(path: string, source: string): string {
  try {
    return decodeText(readFileSync(path))
  } catch (error) {
    throw new UsageError(`${source}: ${path} cannot be read: ${(error as Error).message}`)
  }
}

function isWritable(path: string): boolean {
  try {
    accessSync(path, constants.R_OK | constants.W_OK | constants.X_OK)
    return true
  } catch {
    return false
  }
}

/** Errors: UsageError. */
export async function startContainer(options: StartOptions): Promise<number> {
  const { config } = options
  const mounted = config !== undefined || existsSync(mountedFile) ? read(config ?? mountedFile, "the settings") : ""
  const { settings, logLevel, warnings } = imageSettings({
    variables: process.env,
    mounted,
    overrides: Object.fromEntries(parseOverrides(options.set)),
    exists: existsSync,
    isWritable,
    read,
  })
  const log = createLogger({ json: options.log === "json" })
  for (const warning of warnings) log.log("warn", warning)
  const code = await startServer({ ...options, ...(logLevel && { logLevel }), configText: formatProperties(settings) })
  if (code === exitCodes.ok) log.log("info", kafkaReadyLine)
  return code
}
