/** Defines the calls for topics. */
import type { SettingCalls } from "./settings.js"

export type TopicCalls = SettingCalls
