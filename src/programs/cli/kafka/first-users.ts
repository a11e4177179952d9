/** Writes the users of `kafka-storage.sh format --add-scram` to the file with the first metadata of a new cluster. */
import { OptionError } from "../../command/errors.js"
import { bootstrapFeatures } from "../../../broker/requests/features.js"
import type { Env } from "../../../core/env/env.js"
import { encodeRecord } from "../../../broker/metadata/records.js"
import { bootstrapFile, encodeSnapshot } from "../../../broker/raft/snapshot-file.js"
import { parseScramArgument, type ScramUser } from "../../../core/security/sasl/scram-argument.js"
import { SecuritySettingError } from "../../../core/security/settings.js"
import { replaceFile } from "../../../broker/storage/files/checkpoint-files.js"
import type { Options } from "./options.js"

/** Errors: OptionError. */
export function firstUsersOf({ random }: Env, options: Options): ScramUser[] {
  try {
    return options.values("add-scram").map((text) => parseScramArgument(text, random))
  } catch (error) {
    throw error instanceof SecuritySettingError ? new OptionError(error.message) : error
  }
}

export function writeFirstUsers({ disk, clock }: Env, directory: string, users: readonly ScramUser[]): Promise<void> {
  const values = [
    ...bootstrapFeatures.map((value) => encodeRecord({ type: "FeatureLevelRecord", value })),
    ...users.map((value) => encodeRecord({ type: "UserScramCredentialRecord", value })),
  ]
  return replaceFile(disk, directory, bootstrapFile, encodeSnapshot(values, { endOffset: 0, epoch: 0 }, clock.wallMs()))
}
