set(LINK pb_mail)
