// How servers report a missing file. nginx sends 403 for an empty directory, and S3 for a missing key.
export const MISSING_STATUSES = [403, 404, 410];
