// How connections are labeled.
import type { Environment } from '../bindings/Environment';
import type { Tone } from '../controls/tone';

export const ENVIRONMENTS: Record<Environment, { label: string; tone: Tone }> = {
  production: { label: 'Production', tone: 'danger' },
  staging: { label: 'Staging', tone: 'warn' },
  development: { label: 'Development', tone: 'accent' },
};

/** Shortens an address for display by removing its scheme, user and options. */
export function shortAddress(address: string): string {
  return address.replace(/^\w+:\/\/(?:[^/]*@)?/, '').replace(/\/?(?:[?#].*)?$/, '');
}
