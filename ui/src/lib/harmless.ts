// The changes that need no confirmation, because they neither repeat nor delete work. Every other change, including a new
// type of request, compiles only with the `send` function of `runConfirmed`.
import type { Request } from '../bindings/Request';
import type { SettingChange } from '../bindings/SettingChange';

type RequestOf<T extends Request['type']> = Extract<Request, { type: T }>;
type SettingOf<T extends SettingChange['setting']> = Extract<SettingChange, { setting: T }>;

export type HarmlessSetting =
  | SettingOf<'tokens' | 'backUp' | 'readOnly' | 'http' | 'redisPort' | 'dedupWindow'>
  | (SettingOf<'moveOut'> & { preview: true });

export type PermissionRequest = RequestOf<'allowChanges'>;

export type HarmlessRequest =
  | PermissionRequest
  | RequestOf<
      'muteAlarm' | 'muteQueue' | 'pauseGroup' | 'stopRun' | 'addWebhook' | 'usePort' | 'retryPort' | 'skipAhead'
    >
  // These change only the demo's own data.
  | RequestOf<'startDemo' | 'removeDemo'>
  | (RequestOf<'actOnWebhook'> & { act: 'enable' | 'disable' })
  | { type: 'watch'; forMs: null }
  | { type: 'changeSetting'; change: HarmlessSetting };
