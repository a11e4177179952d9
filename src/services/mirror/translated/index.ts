/** Translated mirroring: copies topics from any Kafka into any other, as an ordinary client of both. */
import type { ComparingMirrors } from "../../../client/admin/mirror-types.js"
import type { ClientCore } from "../../../client/core.js"
import { TranslatedMirrors } from "./mirrors.js"

/** The translated mirrors of a destination cluster. `list` creates no topic. Unknown name: code `MIRROR_NOT_FOUND`. */
export const translatedMirrors = (destination: ClientCore): ComparingMirrors => new TranslatedMirrors(destination)
