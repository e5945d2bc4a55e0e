import { Button } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { Link } from 'wouter';
import { useHasRole, useIsLimitedToClusters } from '../api/session.ts';
import { storesQuery } from '../api/stores.ts';
import { listStoreFindings } from '../stores/store-findings.ts';
import { Finding } from '../ui/finding.tsx';
import { channelsQuery } from '../api/notification-channels.ts';

/** Problems of stores and notification channels. They are shown once, above the clusters that they affect. */
export function StoreAlerts() {
  const { data: stores = [] } = useQuery(storesQuery);
  const isAdmin = useHasRole('admin');
  const { data: channels = [] } = useQuery({
    ...channelsQuery,
    enabled: !useIsLimitedToClusters() && isAdmin,
  });
  const alerts = [
    ...stores.flatMap((store) =>
      listStoreFindings(store, undefined).map((finding) => ({
        ...finding,
        title: `Store ${store.name}: ${finding.title.toLowerCase()}`,
        href: `/stores/${store.name}`,
        label: 'View store',
      })),
    ),
    ...channels.flatMap(({ name, error }) =>
      error === undefined
        ? []
        : {
            tone: 'warning' as const,
            title: `Notifications to ${name} are failing`,
            message: error.message,
            advice: error.advice,
            href: '/notifications',
            label: 'View notifications',
          },
    ),
  ];
  return alerts.map(({ href, label, ...finding }) => (
    <Finding key={finding.title + finding.message} {...finding}>
      <Button component={Link} href={href} size="compact-sm" variant="default">
        {label}
      </Button>
    </Finding>
  ));
}
