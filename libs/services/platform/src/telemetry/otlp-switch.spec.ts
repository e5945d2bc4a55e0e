import { isExportEnabled } from './metric-readers.ts';

describe('whether traces and metrics are sent', () => {
  it('is decided by the environment', () => {
    expect(isExportEnabled('traces', {})).toBe(false);
    expect(isExportEnabled('traces', { OTEL_EXPORTER_OTLP_ENDPOINT: '' })).toBe(false);
    expect(isExportEnabled('traces', { OTEL_EXPORTER_OTLP_ENDPOINT: 'http://otel:4318' })).toBe(true);
    expect(isExportEnabled('metrics', { OTEL_EXPORTER_OTLP_ENDPOINT: 'http://otel:4318' })).toBe(true);
    expect(isExportEnabled('metrics', { OTEL_TRACES_EXPORTER: 'console' })).toBe(false);
    expect(isExportEnabled('traces', { OTEL_TRACES_EXPORTER: 'console' })).toBe(true);
    expect(
      isExportEnabled('metrics', { OTEL_EXPORTER_OTLP_METRICS_ENDPOINT: 'http://otel:4318/v1/metrics' }),
    ).toBe(true);
  });

  it('can be switched off, both or one', () => {
    const on = { OTEL_EXPORTER_OTLP_ENDPOINT: 'http://otel:4318' };
    expect(isExportEnabled('traces', { ...on, OTEL_SDK_DISABLED: 'true' })).toBe(false);
    expect(isExportEnabled('traces', { ...on, OTEL_TRACES_EXPORTER: 'none' })).toBe(false);
    expect(isExportEnabled('metrics', { ...on, OTEL_TRACES_EXPORTER: 'none' })).toBe(true);
  });
});
