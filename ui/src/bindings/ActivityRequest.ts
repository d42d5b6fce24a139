export type ActivityRequest = never;
