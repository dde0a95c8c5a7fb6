<?php

/**
 * Tells Pillarbox the address of the user's browser before each IMAP login. Pillarbox then limits wrong passwords by that
 * address, and not by the webmail's. It believes this only from auth.trusted_networks.
 */
class pillarbox_origin extends rcube_plugin
{
    public function init()
    {
        $this->add_hook('storage_connect', [$this, 'tell_origin']);
    }

    public function tell_origin($args)
    {
        // remote_addr() takes X-Forwarded-For only from the proxies in Roundcube's proxy_whitelist.
        $args['preauth_ident']['x-originating-ip'] = rcube_utils::remote_addr();
        return $args;
    }
}
