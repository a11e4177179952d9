/** Finds the mirror that a command names. */
import type { ComparingMirrors } from "../../../client/admin/mirror-types.js"
import { findMirrors } from "../../../services/mirror/modes.js"
import { NotFoundError } from "../../command/errors.js"
import type { Session } from "../../command/session.js"

/** Errors: NotFoundError. */
export async function mirrorsWith(session: Session, name: string): Promise<ComparingMirrors> {
  const found = await findMirrors(session, name)
  if (found !== undefined) return found
  throw new NotFoundError(`there is no mirror ${name} in this cluster. The connection options address the destination`)
}
