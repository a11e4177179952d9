/** Answers the calls for topics. */
import type { Handlers } from "../handler.js"
import type { TopicCalls } from "../shared/topics.js"
import { changeHandlers } from "./topics/changes.js"
import { readHandlers } from "./topics/reads.js"
import { settingHandlers } from "./topics/settings.js"
import { trimAction } from "./topics/trim.js"

export const topicHandlers: Handlers<TopicCalls> = {
  ...readHandlers,
  ...changeHandlers,
  ...trimAction,
  ...settingHandlers,
}
